// Every step is derived from the state, and the state changes only after a callback has returned:
// so a callback that throws is called again.
#include "client/consumer/group_consumer_impl.h"

#include <algorithm>
#include <map>
#include <utility>

#include "client/routing/ask.h"

namespace jangada::client {
namespace {

using Phase = Membership::Phase;

/// How often a Poll that waits looks after its timers, and shows the member that it is alive.
constexpr int64_t kPollSliceMs = 100;
/// The same while it waits for the starts of new partitions.
constexpr int64_t kStartSliceMs = 2;
constexpr int64_t kChoresEveryUs = 1'000'000;
constexpr int kChoresUntilWarning = 4;
constexpr int64_t kLookForTopicsEveryUs = 30'000'000;
/// How long the others wait for the commit of partitions that move.
constexpr int64_t kLastCommitMs = 10'000;

/// Sets a flag until the end of its scope, also if a callback throws.
class Raised {
 public:
  explicit Raised(bool* flag) : flag_(flag) { *flag_ = true; }
  ~Raised() { *flag_ = false; }
  Raised(const Raised&) = delete;
  Raised& operator=(const Raised&) = delete;

 private:
  bool* const flag_;
};

Error WentOn() {
  return {ErrorCode::kFailedPrecondition,
          "the group went on without this member, and others read its records again"};
}

Error Closed() { return {ErrorCode::kShuttingDown, "the consumer is closed"}; }

/// Whether the same work may succeed in the next transaction.
bool IsTransient(ErrorCode code) {
  using enum ErrorCode;
  const std::set<ErrorCode> transient{kFailedPrecondition, kOutOfOrderSequence,
                                      kUnknownProducer,    kNotLeader,
                                      kUnavailable,        kThrottled,
                                      kDiskFull,           kShuttingDown,
                                      kTransactionAborted, kInvalidTransactionState};
  return transient.contains(code);
}

}  // namespace

GroupConsumer::Impl::Impl(GroupConsumer& owner, Client& client, GroupConsumerOptions options)
    : owner_(owner),
      client_(client),
      core_(client.core()),
      options_(std::move(options)),
      held_(client, options_) {}

Status GroupConsumer::Impl::CheckUsable() const {
  if (is_closed_) return Closed();
  if (is_busy_) {
    return Error{ErrorCode::kFailedPrecondition,
                 "Poll and Close must not be called from the consumer's callbacks"};
  }
  return {};
}

// ---- polling ----

Result<ConsumedRecords> GroupConsumer::Impl::Poll(int64_t timeout_ms) {
  TRY(CheckUsable());
  const Raised busy(&is_busy_);
  const TimeLeft left(core_, timeout_ms);
  held_.FinishLastPoll();
  do {
    if (woken_.exchange(false)) break;
    if (!ending_) TRY(FollowGroup());
    const bool is_announced = !ending_ && Announce();
    if (ending_) {
      return Error{ErrorCode::kFailedPrecondition,
                   "a transaction has not ended yet; call CommitTransaction until it has"};
    }
    DoChores();
    TRY(held_.Maintain());
    const int64_t wait_ms = left.over() ? 0 : std::min(left.ms(), kPollSliceMs);
    // After its session a member must expect that others read its partitions.
    if (is_announced && member_ && !member_->is_overdue()) {
      TRY_ASSIGN(ConsumedRecords polled, held_.Poll(wait_ms));
      if (!polled.records.empty()) return polled;
    } else {
      held_.news().Await(is_announced ? wait_ms : std::min(wait_ms, kStartSliceMs));
    }
  } while (!left.over());
  return ConsumedRecords();
}

void GroupConsumer::Impl::Wakeup() {
  woken_ = true;
  held_.news().Notify();
}

// ---- following the group ----

Status GroupConsumer::Impl::FollowGroup() {
  if (is_lost_) LoseAll();
  if (!member_) {
    const std::string& client_id = core_.options.client_id;
    followed_ = {};
    member_.emplace(client_,
                    MemberOptions{.group = options_.group,
                                  .topics = options_.topics,
                                  .client_id = client_id.empty() ? "jangada-cpp" : client_id,
                                  .incremental = options_.incremental,
                                  .instance_id = options_.instance_id,
                                  .session_timeout_ms = options_.session_timeout_ms,
                                  .max_idle_ms = options_.max_poll_interval_ms,
                                  .on_change = [this] { held_.news().Notify(); }});
  }
  const bool is_ready = held_.IsReadyToAdd();
  if (!member_->HasNews(followed_.version) || !is_ready) return {};
  const Result<Membership> news = member_->Await(followed_.version, 0);
  if (news.ok()) {
    Follow(*news);
    return {};
  }
  const bool has_idled = member_->has_idled();
  LoseAll();
  if (!has_idled) return news.error();
  core_.Warn(news.error().message);
  member_.reset();
  return {};
}

void GroupConsumer::Impl::Follow(const Membership& news) {
  if (std::exchange(followed_.losses, news.losses) != news.losses) LoseAll();
  std::set<TopicPartition> kept;
  for (const GroupOffset& one : news.partitions) {
    if (!news.revoked.contains(one.where)) kept.insert(one.where);
  }
  std::vector<TopicPartition> going = held_.all();
  std::erase_if(going, [&kept](const TopicPartition& where) { return kept.contains(where); });
  Revoke(going);
  followed_.version = news.version;
  followed_.generation = news.generation;
  followed_.member_id = news.member_id;
  if (news.phase == Phase::kRevoking || news.phase == Phase::kLost) {
    unreleased_.insert(going.begin(), going.end());
    if (member_ && member_->Release(news.version)) unreleased_.clear();
    return;
  }
  for (const GroupOffset& one : news.partitions) {
    if (held_.Has(one.where)) continue;
    // A partition that never left the member still has the offset with which it first came.
    held_.Add(one.where, unreleased_.contains(one.where) ? std::nullopt : std::optional(one));
    unannounced_.insert(one.where);
    announce_by_us_ = core_.loop.NowUs() + core_.options.try_timeout_ms * 1000;
  }
  unreleased_.clear();
}

void GroupConsumer::Impl::LoseAll() {
  is_lost_ = true;
  std::vector<TopicPartition> known = held_.all();
  std::erase_if(known,
                [this](const TopicPartition& where) { return unannounced_.contains(where); });
  if (options_.on_lost && !known.empty()) options_.on_lost(owner_, known);
  Drop(held_.all());
  is_lost_ = false;
}

void GroupConsumer::Impl::Revoke(const std::vector<TopicPartition>& partitions) {
  if (partitions.empty()) return;
  std::vector<TopicPartition> known = partitions;
  std::erase_if(known,
                [this](const TopicPartition& where) { return unannounced_.contains(where); });
  if (options_.on_revoke && !known.empty()) options_.on_revoke(owner_, known);
  if (options_.auto_commit) CommitOrWarn(held_.Uncommitted(true), kLastCommitMs);
  Drop(partitions);
}

void GroupConsumer::Impl::Drop(const std::vector<TopicPartition>& partitions) {
  for (const TopicPartition& where : partitions) {
    held_.Drop(where);
    unannounced_.erase(where);
  }
  committing_.clear();
}

/// What the program writes once it knows of a partition must lie behind "the end", so that is
/// looked up first. A partition whose leader is away takes no records meanwhile, and is not awaited
/// for long.
bool GroupConsumer::Impl::Announce() {
  if (unannounced_.empty()) return true;
  const auto seeks_start = [this](const TopicPartition& where) { return held_.SeeksStart(where); };
  const bool waits =
      options_.start.at() != OffsetQuery::At::kEarliest && core_.loop.NowUs() < announce_by_us_;
  if (waits && std::ranges::any_of(unannounced_, seeks_start)) return false;
  if (options_.on_assign) options_.on_assign(owner_, {unannounced_.begin(), unannounced_.end()});
  unannounced_.clear();
  chores_at_us_ = 0;  // the next member must not begin at a later end
  return true;
}

// ---- chores ----

void GroupConsumer::Impl::DoChores() {
  const int64_t now_us = core_.loop.NowUs();
  if (now_us < chores_at_us_) return;
  chores_at_us_ = now_us + kChoresEveryUs;
  if (options_.auto_commit && unannounced_.empty()) CommitInBackground();
  WarnOfTrouble();
  if (now_us < look_for_topics_at_us_ || followed_.version == 0) return;
  look_for_topics_at_us_ = now_us + kLookForTopicsEveryUs;
  for (const std::string& topic : options_.topics) held_.news().LookFor(topic);
}

void GroupConsumer::Impl::CommitInBackground() {
  if (!member_) return;
  if (!committing_.empty()) {
    const std::optional<Status> outcome = member_->BackgroundOutcome();
    if (!outcome) return;
    if (outcome->ok()) {
      held_.NoteCommitted(committing_);
    } else if (const Error& error = outcome->error();
               !IsTransient(error.code) && error.code != ErrorCode::kTimeout) {
      core_.Warn("group '" + options_.group + "' refused a commit: " + error.message);
    }
  }
  committing_ = held_.Uncommitted(true);
  if (!committing_.empty()) member_->CommitInBackground(followed_.generation, committing_);
}

void GroupConsumer::Impl::WarnOfTrouble() {
  const std::string why = trouble();
  troubled_chores_ = why.empty() ? 0 : troubled_chores_ + 1;
  if (troubled_chores_ != kChoresUntilWarning) return;
  core_.Warn("the consumer of group '" + options_.group + "' goes on trying: " + why);
}

std::string GroupConsumer::Impl::trouble() const {
  const std::string of_member = member_ ? member_->trouble() : "";
  return of_member.empty() ? held_.trouble() : of_member;
}

// ---- commits ----

Status GroupConsumer::Impl::Commit(const std::vector<GroupOffset>& offsets, int64_t timeout_ms) {
  if (is_closed_) return Closed();
  if (offsets.empty()) return {};
  if (is_lost_ || !member_) return WentOn();
  committing_.clear();  // its outcome is older than this one's
  TRY(member_->Commit(followed_.generation, offsets, BoundedMs(timeout_ms)));
  held_.NoteCommitted(offsets);
  return {};
}

void GroupConsumer::Impl::CommitOrWarn(const std::vector<GroupOffset>& offsets,
                                       int64_t timeout_ms) {
  const Status committed = Commit(offsets, timeout_ms);
  if (committed.ok() || committed.error().code == ErrorCode::kUnknownTopic) return;
  core_.Warn("group '" + options_.group +
             "' may read some records again: " + committed.error().message);
}

bool GroupConsumer::Impl::IsLost() const {
  return is_lost_ || (member_ && member_->Peek().losses != followed_.losses);
}

/// An incremental member's generation also grows while it keeps its partitions.
GroupMembership GroupConsumer::Impl::membership() const {
  GroupMembership membership{options_.group, followed_.member_id, followed_.generation};
  if (!member_ || !options_.incremental || is_lost_) return membership;
  const Membership newest = member_->Peek();
  if (newest.losses == followed_.losses) membership.generation = newest.generation;
  return membership;
}

Status GroupConsumer::Impl::CommitTransaction(TransactionalProducer& producer, int64_t timeout_ms) {
  if (options_.auto_commit) {
    return Error{ErrorCode::kInvalidArgument,
                 "a transaction commits its consumer's offsets; set auto_commit to false"};
  }
  if (is_closed_ && !ending_) return Closed();
  const TimeLeft left(core_, timeout_ms);
  Ending& ending = ending_ ? *ending_ : ending_.emplace(Ending{});
  if (!std::exchange(ending.has_begun, true)) {
    ending.offsets = held_.Uncommitted(true);
    if (held_.has_lost_records() || IsLost()) {
      ending.why_aborted = WentOn();
    } else {
      producer.AddOffsets(membership(), ending.offsets);
    }
  }
  if (ending.why_aborted.ok()) {
    Status committed = producer.Commit(left.ms());
    if (committed.ok()) {
      held_.NoteCommitted(ending.offsets);
      held_.ForgetLostRecords();  // they were given up while this commit was repeated
      ending_.reset();
      return {};
    }
    if (committed.error().code == ErrorCode::kTimeout) return committed;
    ending.why_aborted = committed;
  }
  const Status aborted = producer.Abort(left.ms());
  if (!aborted.ok() && aborted.error().code == ErrorCode::kTimeout) return aborted;
  const Ending ended = std::move(ending);
  ending_.reset();
  Rewind();
  if (aborted.ok()) return AbortedBy(ended, left.ms());
  // The commit's own error says whether it may have taken effect.
  return IsTransient(ended.why_aborted.error().code) ? aborted : ended.why_aborted;
}

/// A topic that was read may be deleted; one that is written to must exist.
Error GroupConsumer::Impl::AbortedBy(const Ending& ending, int64_t timeout_ms) {
  const Error& why = ending.why_aborted.error();
  std::map<std::string, std::string> topic_ids;
  for (const GroupOffset& offset : ending.offsets) topic_ids[offset.where.topic] = offset.topic_id;
  const auto may_be_gone = [&](const auto& topic) {
    const Result<TopicsView> view = client_.DescribeTopics({topic.first}, timeout_ms);
    if (!view.ok() || view->topics.empty()) return true;
    return !topic.second.empty() && view->topics.front().id != topic.second;
  };
  const bool goes_on = why.code == ErrorCode::kUnknownTopic
                           ? std::ranges::any_of(topic_ids, may_be_gone)
                           : IsTransient(why.code);
  return {goes_on ? ErrorCode::kTransactionAborted : why.code,
          "the transaction was aborted: " + why.message};
}

void GroupConsumer::Impl::Rewind() {
  held_.Rewind();
  committing_.clear();
}

// ---- the end ----

Status GroupConsumer::Impl::Close(int64_t timeout_ms) {
  if (is_closed_) return {};
  TRY(CheckUsable());
  const Raised busy(&is_busy_);
  Status committed;
  if (IsLost()) {
    if (options_.auto_commit && !held_.Uncommitted(true).empty()) committed = WentOn();
    LoseAll();
  } else {
    Drop({unannounced_.begin(), unannounced_.end()});
    const std::vector<TopicPartition> partitions = held_.all();
    if (options_.on_revoke && !partitions.empty()) options_.on_revoke(owner_, partitions);
    if (options_.auto_commit) committed = Commit(held_.Uncommitted(true), timeout_ms);
    Drop(partitions);
  }
  is_closed_ = true;
  member_.reset();
  return committed;
}

void GroupConsumer::Impl::Abandon() {
  if (is_closed_ || !options_.auto_commit) return;
  Drop({unannounced_.begin(), unannounced_.end()});
  CommitOrWarn(held_.Uncommitted(false), core_.options.try_timeout_ms);
}

}  // namespace jangada::client
