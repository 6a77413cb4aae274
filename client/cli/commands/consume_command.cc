#include "client/cli/commands/consume_command.h"

#include <algorithm>
#include <cctype>
#include <iostream>
#include <set>
#include <utility>

#include "client/cli/commands/consume_in_group.h"
#include "client/cli/commands/consume_in_queue.h"
#include "client/cli/commands/consume_latest.h"
#include "client/cli/commands/consume_ranges.h"
#include "client/cli/input/start_position.h"
#include "client/cli/output/json.h"
#include "client/cli/output/partition_table.h"
#include "client/cli/output/record_format.h"
#include "client/cli/output/sentences.h"
#include "client/cli/parser/values.h"
#include "jangada/consumer.h"

namespace jangada::client {
namespace {

/// How often a wait for records looks whether it should end.
constexpr int64_t kPollMs = 100;
/// How long a trouble lasts before it is told while there is no end to give up at.
constexpr int64_t kTellTroubleUs = 3'000'000;
/// How long nothing may come before we look whether what we wait for was deleted.
constexpr int64_t kLookForDeletedUs = 500'000;
constexpr int64_t kLookForNewUs = 5'000'000;
constexpr int64_t kAskForHolderMs = 5'000;

/// The loop of the command: polls, prints, and knows when it is done.
class Printer {
 public:
  /// With `take`, that gets the records, and none is printed.
  Printer(const Context& context, const ConsumeOptions& options, RecordFormat format,
          bool from_beginning, const StopSignal& stop, TakeRecord take = nullptr)
      : context_(context),
        options_(options),
        format_(std::move(format)),
        take_(std::move(take)),
        unresolved_(from_beginning ? Start::Earliest() : Start::Latest()),
        keys_(options.keys.begin(), options.keys.end()),
        stop_(stop),
        consumer_(context.client, {.out_of_range = from_beginning ? OutOfRangePolicy::kEarliest
                                                                  : OutOfRangePolicy::kFail,
                                   .isolation = IsolationOf(options),
                                   .warn_out_of_range = false}),
        shares_terminal_(!take_ && StdoutIsTerminal()),
        progress_({.progress = context.output.progress && (!shares_terminal_ || !keys_.empty())}) {}

  Status Run(const ReadRanges& ranges) {
    for (const auto& [where, range] : ranges) {
      if (StopsAtEnd() && range.start >= range.end) continue;
      ends_[where] = range.end;
      if (range.start == ReadRange::kUnresolved) {
        consumer_.Assign(where, unresolved_);
        continue;
      }
      offsets_left_ += std::max<int64_t>(0, range.end - range.start);
      unread_[where] = range;
      consumer_.Assign(where, range.start);
    }
    const int64_t patience_us = context_.timeout_ms * 1000;
    int64_t give_up_us = NowUs() + patience_us;
    while (!Done() && !stop_.requested()) {
      TRY_ASSIGN(const ConsumedRecords polled, Poll());
      if (EndsOnlyByStop()) TellTrouble();
      if (options_.follow && options_.partitions.empty()) LookForNewPartitions();
      if (!polled.records.empty()) {
        const int64_t taken_us = NowUs();
        TRY(Print(polled));
        // What a count still lacks is due within the timeout, however many records trickle in.
        // What was there when we began may take longer, and so may who reads our output.
        const bool waits = options_.count > 0 && !IsOld(polled);
        give_up_us = waits ? give_up_us + NowUs() - taken_us : NowUs() + patience_us;
      } else if (PassedHoles()) {
        give_up_us = NowUs() + patience_us;
      } else if (LetGoOfDeleted()) {
        continue;
      }
      LetGoAtEnd(polled.where);
      if (NowUs() >= give_up_us && !Done() && !EndsOnlyByStop()) return GiveUp();
    }
    if (!Done() && !EndsOnlyByStop()) {
      return Error{ErrorCode::kInternal,
                   "stopped after " + Counted(printed_, "record") + ", before the end"};
    }
    if (!StopsAtEnd()) return {};
    WarnOfDeletedEnds();
    return unfinished_;
  }

 private:
  bool StopsAtEnd() const { return client::StopsAtEnd(options_); }
  bool EndsOnlyByStop() const { return options_.follow && options_.count == 0; }
  bool Done() const {
    return options_.count > 0 ? printed_ >= options_.count : StopsAtEnd() && ends_.empty();
  }

  /// A topic that is deleted does not stop the others.
  Result<ConsumedRecords> Poll() {
    Result<ConsumedRecords> polled = consumer_.Poll(kPollMs);
    if (polled.ok() || !OutlastsError(options_, polled.error())) return polled;
    const std::vector<TopicPartition> read = consumer_.assignment();
    std::set<std::string> gone;
    for (const auto& [where, end] : ends_) {
      if (!std::ranges::binary_search(read, where)) gone.insert(where.topic);
    }
    const auto is_gone = [&gone](const auto& entry) { return gone.contains(entry.first.topic); };
    std::erase_if(ends_, is_gone);
    std::erase_if(unread_, is_gone);
    progress_.Wipe();
    for (const std::string& topic : gone) {
      consumer_.UnassignTopic(topic);
      unfinished_ = WarnOfDeletedTopic(topic);
    }
    return ConsumedRecords();
  }

  /// Written before the command began.
  bool IsOld(const ConsumedRecords& polled) const {
    const auto end = ends_.find(polled.where);
    return end != ends_.end() && polled.records.back().offset < end->second;
  }

  Status Print(const ConsumedRecords& polled) {
    const auto end = ends_.find(polled.where);
    if (end == ends_.end()) return {};  // read ahead of an end that is behind us
    const int64_t first = polled.records.front().offset;
    ReadRange& unread = unread_.try_emplace(polled.where, ReadRange{.start = first}).first->second;
    WarnOfDeleted(polled.where, std::min(polled.log_start_offset, first));
    unread.start = polled.next_offset;
    std::string out;
    for (const Record& record : polled.records) {
      if (StopsAtEnd() && record.offset >= end->second) break;
      if (options_.count > 0 && printed_ >= options_.count) break;
      ++read_;
      if (!keys_.empty() && !(record.key && keys_.contains(*record.key))) continue;
      if (take_) {
        take_(polled.where, record);
      } else if (context_.output.json) {
        out += json::Record(polled.where, record);
      } else {
        format_.Append(&out, polled.where, record);
      }
      ++printed_;
    }
    quiet_since_us_ = NowUs();
    if (shares_terminal_ && !out.empty()) progress_.Wipe();
    TRY(context_.output.PrintRaw(out));
    // The line would overwrite a record that ends without a newline.
    if (shares_terminal_ && !out.empty()) is_in_line_ = !out.ends_with('\n');
    if (progress_.Due() && !is_in_line_) {
      progress_.Show(Grouped(read_) + " records read" +
                     (keys_.empty() ? "" : ", " + Grouped(printed_) + " with the key"));
    }
    return {};
  }

  /// Reading from the beginning goes on behind what retention or a trim takes meanwhile.
  void WarnOfDeleted(const TopicPartition& where, int64_t log_start) {
    const ReadRange& unread = unread_.at(where);
    const int64_t end = StopsAtEnd() ? std::min(log_start, unread.end) : log_start;
    if (end <= unread.start) return;
    progress_.Wipe();
    std::cerr << "jangada: warning: offsets " << unread.start << " to " << end - 1
              << " of partition " << where.partition << OfTopic(options_, where.topic)
              << " were deleted before they were read\n";
  }

  /// The same where no record came after the deleted ones.
  void WarnOfDeletedEnds() {
    std::vector<OffsetQuery> queries;
    for (const auto& [where, unread] : unread_) {
      if (unread.start < unread.end) queries.push_back({where, OffsetQuery::At::kEarliest});
    }
    if (queries.empty()) return;
    const auto answers = context_.client.ListOffsets(queries, context_.timeout_ms);
    for (size_t i = 0; answers.ok() && i < queries.size(); ++i) {
      WarnOfDeleted(queries[i].where, (*answers)[i].offset);
    }
  }

  /// By the position, not by the last record: the last offsets may have been given up.
  void LetGoAtEnd(const TopicPartition& where) {
    const auto end = ends_.find(where);
    if (!StopsAtEnd() || end == ends_.end()) return;
    if (consumer_.Position(where).value_or(-1) >= end->second) LetGo(where);
  }

  /// Reading advances without records over markers and aborted transactions. True: it did, in what
  /// was there when we began.
  bool PassedHoles() {
    int64_t left = 0;
    for (const auto& [where, end] : std::map(ends_)) {
      left += std::max<int64_t>(0, end - consumer_.Position(where).value_or(end));
      LetGoAtEnd(where);
    }
    return left < std::exchange(offsets_left_, left);
  }

  void LetGo(const TopicPartition& where) {
    ends_.erase(where);
    consumer_.Unassign(where);
  }

  /// Retention or a trim may take records that we wait for after their end was read: they will
  /// never come. True: some partition is through because of that.
  bool LetGoOfDeleted() {
    if (!StopsAtEnd() || NowUs() - quiet_since_us_ < kLookForDeletedUs) return false;
    quiet_since_us_ = NowUs();
    std::vector<OffsetQuery> queries;
    for (const auto& [where, end] : ends_) {
      queries.push_back({.where = where, .at = OffsetQuery::At::kEarliest});
    }
    const auto answers = context_.client.ListOffsets(queries, kPollMs * 10);
    if (!answers.ok()) return false;  // the consumer says what is wrong
    bool some = false;
    for (size_t i = 0; i < queries.size(); ++i) {
      const TopicPartition& where = queries[i].where;
      if ((*answers)[i].offset < ends_.at(where)) continue;
      LetGo(where);
      some = true;
    }
    return some;
  }

  /// A topic may be given more while it is followed: those are read from their beginning.
  void LookForNewPartitions() {
    if (NowUs() - looked_for_new_us_ < kLookForNewUs) return;
    looked_for_new_us_ = NowUs();
    for (const std::string& topic : options_.topics) {
      const auto view = context_.client.DescribeTopics({topic}, kPollMs * 10);
      if (!view.ok() && view.error().code != ErrorCode::kUnknownTopic)
        return;  // the consumer says why
      if (!view.ok() || view->topics.empty()) continue;
      for (size_t i = 0; i < view->topics.front().partitions.size(); ++i) {
        const TopicPartition where{topic, static_cast<int32_t>(i)};
        if (ends_.emplace(where, 0).second) consumer_.Assign(where, Start::Earliest());
      }
    }
  }

  /// Who follows waits as long as it takes, but is told why. Once each time.
  void TellTrouble() {
    const std::string trouble = consumer_.trouble();
    if (trouble.empty()) {
      troubled_since_us_ = 0;
    } else if (troubled_since_us_ == 0) {
      troubled_since_us_ = NowUs();
      told_trouble_ = false;
    } else if (!told_trouble_ && NowUs() - troubled_since_us_ >= kTellTroubleUs) {
      told_trouble_ = true;
      progress_.Wipe();
      std::cerr << "jangada: waiting: " << Sentence(trouble) << "\n";
    }
  }

  Error GiveUp() const {
    const std::string trouble = consumer_.trouble();
    const std::string why = trouble.empty() ? "" : ": " + trouble;
    if (options_.count > 0) {
      return {trouble.empty() ? ErrorCode::kTimeout : ErrorCode::kUnavailable,
              "only " + std::to_string(printed_) + " of " + std::to_string(options_.count) +
                  " records came within " + DurationText(context_.timeout_ms) + why};
    }
    return {ErrorCode::kUnavailable,
            "no record came for " + DurationText(context_.timeout_ms) +
                ", before the end was reached" +
                (trouble.empty() ? HeldBackText(context_, options_, unread_) : why)};
  }

  const Context& context_;
  const ConsumeOptions& options_;
  const RecordFormat format_;
  const TakeRecord take_;
  const Start unresolved_;
  const std::set<std::string> keys_;
  const StopSignal& stop_;
  Consumer consumer_;
  const bool shares_terminal_;  // the records and the progress
  bool is_in_line_ = false;
  Progress progress_;
  std::map<TopicPartition, int64_t> ends_;  // partitions that are still read
  ReadRanges unread_;                       // what follows the last record that came
  Status unfinished_;                       // a topic was deleted before its end was read
  int64_t read_ = 0;
  int64_t printed_ = 0;
  int64_t offsets_left_ = 0;          // before those ends, when no record came the last time
  int64_t quiet_since_us_ = NowUs();  // no record since; or when we looked last
  int64_t looked_for_new_us_ = NowUs();
  int64_t troubled_since_us_ = 0;  // 0: nothing is wrong
  bool told_trouble_ = false;
};

Status CheckOptions(const Context& context, const ConsumeOptions& options) {
  const auto refuse = [](const std::string& what) {
    return Error{ErrorCode::kInvalidArgument, what};
  };
  if (!options.until.empty() && (options.follow || options.count > 0)) {
    return refuse("--until excludes --follow and --count; give one of them");
  }
  if (options.latest && (options.follow || options.count > 0 || !options.group.empty())) {
    return refuse("--latest excludes --follow, --count and --group; give one of them");
  }
  if (options.latest && IsolationOf(options) != Isolation::kReadCommitted) {
    return refuse("--latest reads committed records only; leave --isolation out");
  }
  if (!options.keys.empty() && !(options.group.empty() && options.queue.empty())) {
    return refuse("--key excludes --group and --queue, which would skip the other keys for good");
  }
  if (options.incremental && options.group.empty()) return refuse("--incremental needs --group");
  if (!options.format.empty() && context.output.json) {
    return refuse("--format excludes -o json; give one of them");
  }
  return {};
}

/// Waits for a cluster that starts after the command. False: a stop was asked for.
bool AwaitCluster(const Context& context, const ConsumeOptions& options) {
  const StopSignal stop;
  for (bool told = false; !stop.requested(); told = true) {
    const auto view = context.client.DescribeTopics(options.topics, kTellTroubleUs / 1000);
    const ErrorCode code = view.ok() ? ErrorCode::kInternal : view.error().code;
    if (code != ErrorCode::kUnavailable && code != ErrorCode::kTimeout) break;
    if (!told) std::cerr << "jangada: waiting: " << Sentence(view.error().message) << "\n";
  }
  return !stop.requested();
}

}  // namespace

Isolation IsolationOf(const ConsumeOptions& options) {
  return options.isolation.empty() || options.isolation == kReadCommitted
             ? Isolation::kReadCommitted
             : Isolation::kReadUncommitted;
}

Status PrintRanges(const Context& context, const ConsumeOptions& options, const ReadRanges& ranges,
                   bool from_beginning) {
  TRY_ASSIGN(RecordFormat format,
             RecordFormat::Parse(options.format.empty() ? "%v\\n" : options.format));
  const StopSignal stop;
  return Printer(context, options, std::move(format), from_beginning, stop).Run(ranges);
}

Status ReadRecords(const Context& context, const ConsumeOptions& options, const ReadRanges& ranges,
                   bool from_beginning, const StopSignal& stop, TakeRecord take) {
  return Printer(context, options, RecordFormat(), from_beginning, stop, std::move(take))
      .Run(ranges);
}

std::string HeldBackText(const Context& context, const ConsumeOptions& options,
                         const ReadRanges& ranges) {
  if (IsolationOf(options) == Isolation::kReadUncommitted) return "";
  const auto states = context.client.DescribePartitions(options.topics, kAskForHolderMs);
  if (!states.ok()) return "";
  for (const PartitionStateView& state : *states) {
    const auto range = ranges.find(state.where);
    if (range == ranges.end() || !state.holding_transaction) continue;
    if (state.holding_transaction->last_stable_offset >= range->second.end) continue;
    return "; " + HoldingText(state) +
           "; give a longer --timeout, or end it with `jangada transaction abort`";
  }
  return "";
}

bool OutlastsError(const ConsumeOptions& options, const Error& error) {
  return options.topics.size() > 1 && error.code == ErrorCode::kUnknownTopic;
}

Error WarnOfDeletedTopic(const std::string& topic) {
  std::cerr << "jangada: warning: topic " << topic << " was deleted; the others are read on\n";
  return {ErrorCode::kUnknownTopic, "topic " + topic + " was deleted before its end was read"};
}

Status ConsumeCommand(const Context& context, ConsumeOptions options) {
  std::set<std::string> named;
  std::erase_if(options.topics,
                [&named](const std::string& topic) { return !named.insert(topic).second; });
  if (!options.queue.empty()) TRY(CheckOptionsForQueue(options));
  TRY(CheckOptions(context, options));
  TRY(RecordFormat::Parse(options.format));
  // A single character is a way to count records; a word was meant as the name of a format.
  if (options.format.size() > 1 &&
      std::ranges::all_of(options.format, [](unsigned char c) { return std::isalpha(c) != 0; })) {
    std::cerr << "jangada: warning: --format takes a pattern such as '%k %v\\n', so each record is "
                 "printed as '"
              << options.format << "'; for JSON, use -o json\n";
  }
  TRY_ASSIGN(const StartPosition from,
             ParseStartPosition(options.from.empty() ? "beginning" : options.from));
  TRY_ASSIGN(const StartPosition until,
             ParseStartPosition(options.until.empty() ? "end" : options.until));
  const bool is_endless = options.follow && options.count == 0;
  if (is_endless && !context.timeout_given && !AwaitCluster(context, options)) return {};
  TRY_ASSIGN(const auto partitions, PartitionsToRead(context, options));
  if (!options.queue.empty()) return PrintInQueue(context, options);
  const bool from_beginning = from.kind == StartPosition::Kind::kBeginning;
  ReadRanges ranges;
  if (is_endless && options.group.empty() &&
      (from_beginning || from.kind == StartPosition::Kind::kEnd)) {
    // Each by itself, so that a partition without a leader holds up no other.
    for (const TopicPartition& where : partitions) ranges[where].start = ReadRange::kUnresolved;
  } else {
    TRY_ASSIGN(ranges, FindRanges(context, partitions, from, until, options));
  }
  if (options.latest) return PrintLatest(context, options, ranges, from_beginning);
  if (!options.group.empty()) return PrintInGroup(context, options, ranges);
  return PrintRanges(context, options, ranges, from_beginning);
}

}  // namespace jangada::client
