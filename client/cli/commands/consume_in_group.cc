#include "client/cli/commands/consume_in_group.h"

#include <algorithm>
#include <iostream>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <utility>
#include <vector>

#include "client/cli/output/json.h"
#include "client/cli/output/partition_table.h"
#include "client/cli/output/record_format.h"
#include "client/cli/output/record_output.h"
#include "client/cli/output/sentences.h"
#include "client/cli/parser/values.h"
#include "client/cli/stop_signal.h"
#include "client/consumer/group_member.h"
#include "jangada/consumer.h"

namespace jangada::client {
namespace {

using Phase = Membership::Phase;

/// How often a wait looks whether it should end.
constexpr int64_t kGroupPollMs = 100;
/// After a kill the next member prints again what was printed within this time.
constexpr int64_t kCommitEveryUs = 1'000'000;
/// How long a trouble lasts before it is told while there is no end to give up at.
constexpr int64_t kTellGroupTroubleUs = 3'000'000;

/// Short, because the next member waits so long for the partitions of one that was killed.
constexpr int64_t kSessionMs = 10'000;

/// The topics as they were when the command began.
struct Beginning {
  ReadRanges ranges;
  std::map<std::string, std::string> topic_ids;
  Status unfinished;  // a topic was deleted before its end was read
};

/// How far a partition is printed, done and committed.
struct PrintedOffsets {
  struct Undone {
    int64_t end = 0;  // in the output
    int64_t offset = 0;
  };

  int64_t committed = -1;
  int64_t printed = 0;  // of the next record to print
  std::string topic_id = {};
  std::vector<Undone> undone = {};  // records in a pipe, or in its reader's hands
  bool is_deleted = false;          // the group has yet to take it away

  void ForgetDone(const RecordOutput& out) {
    undone.erase(undone.begin(), std::ranges::upper_bound(undone, out.done(), {}, &Undone::end));
  }
  int64_t FirstUndone() const { return undone.empty() ? printed : undone.front().offset; }
};
using OffsetsByPartition = std::map<TopicPartition, PrintedOffsets>;

void Tell(const std::string& text) { std::cerr << "jangada: " << Sentence(text) << "\n"; }

/// How far a member has come in its partitions: those of one assignment, unless it is incremental.
class Share {
 public:
  Share(const Context& context, const ConsumeOptions& options, Beginning& beginning,
        RecordOutput& out, int32_t generation)
      : context_(context),
        options_(options),
        beginning_(beginning),
        out_(out),
        generation_(generation),
        consumer_(context.client, {.out_of_range = OutOfRangePolicy::kEarliest,
                                   .isolation = IsolationOf(options),
                                   .warn_out_of_range = false}) {}

  /// What `earlier` has in the pipe is not printed again, unless the group's offset has moved.
  void Assign(const GroupOffset& committed, const OffsetsByPartition& earlier = {}) {
    const ReadRange range = RangeOf(committed.where);
    const std::string& topic_id = beginning_.topic_ids[committed.where.topic];
    PrintedOffsets& offsets = offsets_[committed.where];
    offsets = {.committed = committed.offset,
               .printed = committed.offset < 0 ? range.start : committed.offset,
               .topic_id = topic_id};
    if (const auto found = earlier.find(committed.where);
        found != earlier.end() && found->second.committed == committed.offset &&
        found->second.topic_id == topic_id) {
      offsets = found->second;
    }
    const int64_t start = offsets.printed;
    if (StopsAtEnd() && start >= range.end) return;
    unfinished_.insert(committed.where);
    consumer_.Assign(committed.where, Start::Offset(start, topic_id));
  }

  bool Has(const TopicPartition& where) const { return offsets_.contains(where); }

  /// The partitions with records that are not done.
  OffsetsByPartition Undone() {
    OffsetsByPartition undone;
    for (auto& [where, offsets] : offsets_) {
      offsets.ForgetDone(out_);
      if (!offsets.undone.empty()) undone.emplace(where, offsets);
    }
    return undone;
  }

  void KeepOnly(const std::set<TopicPartition>& kept) {
    std::erase_if(offsets_, [&](const auto& entry) {
      if (kept.contains(entry.first)) return false;
      if (entry.first == polled_.where) unprinted_ = {};
      if (unfinished_.erase(entry.first) > 0) consumer_.Unassign(entry.first);
      return true;
    });
  }

  /// Prints the next records, and answers how many: at most `limit`, and no more once they fill
  /// `room` bytes.
  Result<int64_t> PrintNext(const RecordFormat& format, int64_t limit, int64_t room) {
    if (unprinted_.empty()) {
      TRY_ASSIGN(polled_, Poll());
      unprinted_ = polled_.records;
      if (unfinished_.contains(polled_.where)) TellOfDeleted(polled_);
    }
    const ConsumedRecords& polled = polled_;
    if (!unfinished_.contains(polled.where)) {
      unprinted_ = {};
      for (const TopicPartition& where : std::set(unfinished_)) Advance(where, std::nullopt);
      return 0;
    }
    const int64_t end = StopsAtEnd() ? RangeOf(polled.where).end : INT64_MAX;
    PrintedOffsets& offsets = offsets_[polled.where];
    std::string out;
    int64_t count = 0;
    std::optional<int64_t> first_unprinted;
    for (const Record& record : unprinted_) {
      if (record.offset >= end || count == limit || std::ssize(out) >= room) {
        first_unprinted = record.offset;
        break;
      }
      const size_t before = out.size();
      if (context_.output.json) {
        out += json::Record(polled.where, record);
      } else {
        format.Append(&out, polled.where, record);
      }
      if (out_.has_reader() && out.size() > before) {
        offsets.undone.push_back(
            {.end = out_.written() + std::ssize(out), .offset = record.offset});
      }
      ++count;
    }
    unprinted_ = unprinted_.subspan(static_cast<size_t>(count));
    TRY(out_.Write(out));
    offsets.ForgetDone(out_);
    Advance(polled.where, first_unprinted);
    return count;
  }

  Status Commit(GroupMember& member) {
    std::vector<GroupOffset> due;
    for (auto& [where, offsets] : offsets_) {
      offsets.ForgetDone(out_);
      if (offsets.undone.empty()) offsets.undone.shrink_to_fit();
      if (offsets.FirstUndone() == offsets.committed || offsets.is_deleted) continue;
      due.push_back(
          {.where = where, .offset = offsets.FirstUndone(), .topic_id = offsets.topic_id});
    }
    if (due.empty()) return {};
    Status committed = member.Commit(generation_, due, context_.timeout_ms);
    if (!committed.ok() && !OutlastsError(options_, committed.error())) return committed;
    for (const GroupOffset& one : due) offsets_[one.where].committed = one.offset;
    return {};
  }

  bool at_end() const { return StopsAtEnd() && unfinished_.empty(); }
  /// How many offsets it has passed before the ends that the partitions had at the start.
  int64_t passed_offsets() const { return passed_offsets_; }
  std::string trouble() const { return consumer_.trouble(); }

 private:
  /// A topic that is deleted does not stop the others.
  Result<ConsumedRecords> Poll() {
    Result<ConsumedRecords> polled = consumer_.Poll(kGroupPollMs);
    if (polled.ok() || !OutlastsError(options_, polled.error())) return polled;
    const std::vector<TopicPartition> read = consumer_.assignment();
    std::set<std::string> gone;
    for (const TopicPartition& where : unfinished_) {
      if (!std::ranges::binary_search(read, where)) gone.insert(where.topic);
    }
    for (auto& [where, offsets] : offsets_) {
      if (!gone.contains(where.topic)) continue;
      offsets.is_deleted = true;
      unfinished_.erase(where);
      consumer_.Unassign(where);
    }
    for (const std::string& topic : gone) beginning_.unfinished = WarnOfDeletedTopic(topic);
    return ConsumedRecords();
  }

  bool StopsAtEnd() const { return !options_.follow && options_.count == 0; }

  /// A partition that was added after the command began was empty then.
  ReadRange RangeOf(const TopicPartition& where) const {
    const auto found = beginning_.ranges.find(where);
    return found == beginning_.ranges.end() ? ReadRange() : found->second;
  }

  /// Where all that was polled is printed, the position counts: offsets may hold no record.
  void Advance(const TopicPartition& where, std::optional<int64_t> first_unprinted) {
    int64_t& printed = offsets_[where].printed;
    const int64_t before = printed;
    printed = first_unprinted ? *first_unprinted : consumer_.Position(where).value_or(printed);
    if (before < RangeOf(where).end) passed_offsets_ += printed - before;
    if (!StopsAtEnd() || printed < RangeOf(where).end) return;
    unfinished_.erase(where);
    consumer_.Unassign(where);
  }

  void TellOfDeleted(const ConsumedRecords& polled) {
    const int64_t printed = offsets_[polled.where].printed;
    if (polled.records.empty()) return;
    int64_t deleted_end = std::min(polled.log_start_offset, polled.records[0].offset);
    if (deleted_end <= printed) return;
    // Markers and aborted records are not missed.
    const auto start = context_.client.ListOffsets({{.where = polled.where}}, context_.timeout_ms);
    if (start.ok()) deleted_end = std::min(deleted_end, start->front().deleted_records_end_offset);
    if (deleted_end <= printed) return;
    Tell("skipped " + Counted(deleted_end - printed, "record") + " of " + Shown(polled.where) +
         ", deleted before the group read so far");
  }

  const Context& context_;
  const ConsumeOptions& options_;
  Beginning& beginning_;
  RecordOutput& out_;
  const int32_t generation_;
  Consumer consumer_;
  OffsetsByPartition offsets_;
  std::set<TopicPartition> unfinished_;
  ConsumedRecords polled_;
  std::span<const Record> unprinted_;  // of polled_, since a slow reader gets a poll in parts
  int64_t passed_offsets_ = 0;
};

/// The loop of the command: follows the group, and knows when it is done.
class GroupPrinter {
 public:
  GroupPrinter(const Context& context, const ConsumeOptions& options, Beginning beginning,
               RecordFormat format, RecordOutput& out)
      : context_(context),
        options_(options),
        beginning_(std::move(beginning)),
        format_(std::move(format)),
        out_(out),
        member_(context.client, {.group = options.group,
                                 .topics = options.topics,
                                 .client_id = "jangada-consume",
                                 .incremental = options.incremental,
                                 .session_timeout_ms = kSessionMs}) {}

  Status Run() {
    Status read;
    while (read.ok() && !IsOver() && !stop_.requested()) read = Step();
    read.ok() && IsOver() ? out_.EndInput() : out_.EndInputEarly();
    const Status committed = share_ ? share_->Commit(member_) : Status();
    if (!read.ok()) return read;
    if (!committed.ok()) return Uncommitted(committed.error());
    const bool is_done = Done() && out_.is_all_done();
    if (is_done && options_.count == 0) return beginning_.unfinished;
    if (is_done || EndsOnlyByStop()) return {};
    return Error{ErrorCode::kInternal,
                 "stopped after " + Counted(printed_, "record") + ", before the end"};
  }

 private:
  bool EndsOnlyByStop() const { return options_.follow && options_.count == 0; }
  bool Done() const {
    return options_.count > 0 ? printed_ >= options_.count
                              : share_ && share_->at_end() && !awaits_more_;
  }
  bool IsOver() const { return Done() && out_.is_all_taken() && earlier_.empty(); }

  static Error Uncommitted(const Error& why) {
    const std::string are = why.code == ErrorCode::kTimeout ? "may not be" : "are not";
    return {why.code,
            "the last records " + are +
                " committed, so the group may print them again: " + Sentence(why.message)};
  }

  Status Step() {
    // A member that the group does not hear may have lost its partitions.
    const bool reads = share_ && member_.trouble().empty();
    TRY_ASSIGN(const Membership membership, member_.Await(version_, reads ? 0 : kGroupPollMs));
    if (membership.version != version_) return Follow(membership);
    if (reads && share_) TRY(PrintOrAwaitReader(*share_));
    out_.Refresh();
    if (IsOver()) return {};
    TRY(out_.CheckReader());
    if (reads && share_ && NowUs() >= commit_at_us_) TRY(CommitMeanwhile());
    return Done() ? Status() : CheckPatience();
  }

  Status PrintOrAwaitReader(Share& share) {
    const int64_t room = out_.Room();
    if (Done() || room <= 0) {
      out_.Pause();
      return {};
    }
    const int64_t limit = options_.count > 0 ? options_.count - printed_ : INT64_MAX;
    const int64_t passed = share.passed_offsets();
    TRY_ASSIGN(const int64_t count, share.PrintNext(format_, limit, room));
    printed_ += count;
    if (count > 0 || share.passed_offsets() > passed) waits_since_us_ = NowUs();
    if (Done()) commit_at_us_ = NowUs() + kCommitEveryUs;  // a fast reader needs only the last
    return {};
  }

  Status Follow(const Membership& membership) {
    version_ = membership.version;
    if (options_.topics.size() > 1 && !membership.partitions.empty()) NoteNewTopics();
    if (options_.incremental) return FollowIncrementally(membership);
    if (share_) out_.AwaitAllTaken();
    TRY(CommitMeanwhile());
    if (share_) earlier_ = share_->Undone();
    share_.reset();
    waits_since_us_ = NowUs();
    if (membership.phase == Phase::kReading) {
      Share& share = share_.emplace(context_, options_, beginning_, out_, membership.generation);
      for (const GroupOffset& committed : membership.partitions) share.Assign(committed, earlier_);
      earlier_.clear();
    } else if (membership.phase != Phase::kJoining) {
      member_.Release(version_);
    }
    return {};
  }

  /// One that was deleted and created again is read from its beginning.
  void NoteNewTopics() {
    for (auto& [topic, id] : beginning_.topic_ids) {
      const Result<std::string> now = TopicIdOf(context_, topic);
      if (!now.ok() || std::exchange(id, *now) == *now) continue;
      std::erase_if(beginning_.ranges,
                    [&name = topic](const auto& entry) { return entry.first.topic == name; });
    }
  }

  Status FollowIncrementally(const Membership& membership) {
    if (std::exchange(losses_, membership.losses) != membership.losses) share_.reset();
    if (membership.phase == Phase::kRevoking) {
      const auto is_revoked = [&](const auto& one) {
        return membership.revoked.contains(one.first);
      };
      if (share_ && std::ranges::any_of(share_->Undone(), is_revoked)) out_.AwaitAllTaken();
      TRY(CommitMeanwhile());
    }
    // A later version may withdraw the revoke, and has only the offsets with which the partitions
    // first came. So they stay in the share until they are released.
    if (membership.phase != Phase::kReading && !member_.Release(version_)) return {};
    Share& share = share_ ? *share_ : share_.emplace(context_, options_, beginning_, out_, 0);
    std::set<TopicPartition> kept;
    for (const GroupOffset& held : membership.partitions) {
      if (membership.revoked.contains(held.where)) continue;
      kept.insert(held.where);
      if (!share.Has(held.where)) share.Assign(held);
    }
    share.KeepOnly(kept);
    awaits_more_ = membership.awaits_more;
    waits_since_us_ = NowUs();
    return {};
  }

  /// Only a refusal that will last ends the command.
  Status CommitMeanwhile() {
    const Status committed = share_ ? share_->Commit(member_) : Status();
    commit_at_us_ = NowUs() + kCommitEveryUs;
    if (committed.ok()) return {};
    const Error error = Uncommitted(committed.error());
    if (error.code != ErrorCode::kUnavailable && error.code != ErrorCode::kTimeout &&
        error.code != ErrorCode::kFailedPrecondition) {
      share_.reset();
      return error;
    }
    Tell(error.message);
    return {};
  }

  Status CheckPatience() {
    std::string trouble = member_.trouble();
    if (trouble.empty() && share_) trouble = share_->trouble();
    // A rebalance may take longer than --timeout; the group bounds it.
    if (trouble.empty() && (!share_ || awaits_more_ || EndsOnlyByStop())) {
      waits_since_us_ = NowUs();
      told_trouble_ = false;
    }
    if (!out_.is_all_taken() && !EndsOnlyByStop()) waits_since_us_ = NowUs();
    const int64_t waited_us = NowUs() - waits_since_us_;
    if (EndsOnlyByStop()) {
      if (waited_us >= kTellGroupTroubleUs && !std::exchange(told_trouble_, true)) {
        Tell("waiting: " + Sentence(trouble));
      }
      return {};
    }
    if (waited_us < context_.timeout_ms * 1000) return {};
    const std::string nothing = "no record came for " + DurationText(context_.timeout_ms);
    if (!trouble.empty()) return Error{ErrorCode::kUnavailable, nothing + ": " + Sentence(trouble)};
    return Error{ErrorCode::kTimeout, nothing + ", after " + Counted(printed_, "record") +
                                          HeldBackText(context_, options_, beginning_.ranges)};
  }

  const Context& context_;
  const ConsumeOptions& options_;
  Beginning beginning_;
  const RecordFormat format_;
  const StopSignal stop_;
  RecordOutput& out_;
  GroupMember member_;
  uint64_t version_ = 0;        // of the membership that it follows
  std::optional<Share> share_;  // absent while it joins
  OffsetsByPartition earlier_;  // what the last share has left in the pipe, until the next one
  uint64_t losses_ = 0;
  bool awaits_more_ = false;
  int64_t printed_ = 0;
  int64_t commit_at_us_ = 0;
  int64_t waits_since_us_ = NowUs();
  bool told_trouble_ = false;
};

}  // namespace

Status PrintInGroup(const Context& context, const ConsumeOptions& options,
                    const ReadRanges& ranges) {
  if (!options.partitions.empty()) {
    return Error{ErrorCode::kInvalidArgument,
                 "--group excludes --partition, because the group chooses the partitions"};
  }
  TRY_ASSIGN(RecordFormat format,
             RecordFormat::Parse(options.format.empty() ? "%v\\n" : options.format));
  Beginning beginning{.ranges = ranges, .topic_ids = {}, .unfinished = {}};
  for (const std::string& topic : options.topics) {
    TRY_ASSIGN(beginning.topic_ids[topic], TopicIdOf(context, topic));
  }
  RecordOutput out(context.output);
  return GroupPrinter(context, options, std::move(beginning), std::move(format), out).Run();
}

}  // namespace jangada::client
