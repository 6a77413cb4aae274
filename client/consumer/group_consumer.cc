// Checks a GroupConsumer's options, and keeps a copy in the child of a fork away from its state.
#include "jangada/group_consumer.h"

#include <utility>

#include "base/invalid.h"
#include "base/utf8.h"
#include "client/consumer/group_consumer_impl.h"

namespace jangada::client {
namespace {

// The bounds of group.proto.
constexpr size_t kMostGroupBytes = 1'024;
constexpr size_t kMostTopics = 1'000;
constexpr int64_t kLeastSessionMs = 6'000;
constexpr int64_t kLeastPollIntervalMs = 1'000;
constexpr int64_t kMostGroupWaitMs = 1'800'000;

Status CheckGroupWait(const std::string& name, int64_t value, int64_t least) {
  if (value >= least && value <= kMostGroupWaitMs) return {};
  return Invalid(name + " is " + std::to_string(value) + "; it must be from " +
                 std::to_string(least) + " to " + std::to_string(kMostGroupWaitMs));
}

Status CheckGroupOptions(const GroupConsumerOptions& options) {
  if (options.group.empty() || options.group.size() > kMostGroupBytes || !IsUtf8(options.group)) {
    return Invalid("group must have 1 to 1,024 bytes of UTF-8");
  }
  if (options.topics.empty() || options.topics.size() > kMostTopics) {
    return Invalid("topics must have 1 to 1,000 names");
  }
  for (const std::string& topic : options.topics) {
    if (!IsUtf8(topic)) return Invalid("a topic's name must be UTF-8");
  }
  if (!IsUtf8(options.instance_id)) return Invalid("instance_id must be UTF-8");
  if (options.start.offset()) {
    return Invalid("start must be Earliest, Latest or a Time; for an offset, Seek in on_assign");
  }
  TRY(CheckGroupWait("session_timeout_ms", options.session_timeout_ms, kLeastSessionMs));
  TRY(CheckGroupWait("max_poll_interval_ms", options.max_poll_interval_ms, kLeastPollIntervalMs));
  if (options.max_poll_records < 1) {
    return Invalid("max_poll_records is " + std::to_string(options.max_poll_records) +
                   "; it must be 1 or more");
  }
  return Check(options.consumer);
}

}  // namespace

Result<std::unique_ptr<GroupConsumer>> GroupConsumer::Make(Client& client,
                                                           GroupConsumerOptions options) {
  TRY(client.core().fork_guard.Check());
  TRY(CheckGroupOptions(options));
  return std::unique_ptr<GroupConsumer>(new GroupConsumer(client, std::move(options)));
}

GroupConsumer::GroupConsumer(Client& client, GroupConsumerOptions options)
    : impl_(std::make_unique<Impl>(*this, client, std::move(options))) {}

GroupConsumer::~GroupConsumer() {
  if (impl_->fork_guard().inherited()) {
    Leak(std::move(impl_));
  } else {
    impl_->Abandon();
  }
}

Result<ConsumedRecords> GroupConsumer::Poll(int64_t timeout_ms) {
  TRY(impl_->fork_guard().Check());
  return impl_->Poll(timeout_ms);
}

void GroupConsumer::Wakeup() {
  if (!impl_->fork_guard().inherited()) impl_->Wakeup();
}

Status GroupConsumer::Commit(int64_t timeout_ms) {
  TRY(impl_->fork_guard().Check());
  return impl_->Commit(impl_->held().Uncommitted(/*with_last_poll=*/true), timeout_ms);
}

Status GroupConsumer::Commit(const std::vector<GroupOffset>& offsets, int64_t timeout_ms) {
  TRY(impl_->fork_guard().Check());
  std::vector<GroupOffset> identified;
  for (const GroupOffset& offset : offsets) {
    if (!IsUtf8(offset.metadata)) return Invalid("an offset's metadata must be UTF-8");
    TRY_ASSIGN(GroupOffset one, impl_->held().Identify(offset));
    identified.push_back(std::move(one));
  }
  return impl_->Commit(identified, timeout_ms);
}

Status GroupConsumer::CommitTransaction(TransactionalProducer& producer, int64_t timeout_ms) {
  TRY(impl_->fork_guard().Check());
  return impl_->CommitTransaction(producer, timeout_ms);
}

GroupMembership GroupConsumer::membership() const {
  return impl_->fork_guard().inherited() ? GroupMembership() : impl_->membership();
}

void GroupConsumer::Rewind() { impl_->Rewind(); }

Status GroupConsumer::Seek(const TopicPartition& where, const Start& start) {
  TRY(impl_->fork_guard().Check());
  return impl_->held().Seek(where, start);
}

Status GroupConsumer::Pause(const TopicPartition& where) {
  TRY(impl_->fork_guard().Check());
  return impl_->held().SetPaused(where, true);
}

Status GroupConsumer::Resume(const TopicPartition& where) {
  TRY(impl_->fork_guard().Check());
  return impl_->held().SetPaused(where, false);
}

std::vector<TopicPartition> GroupConsumer::assignment() const { return impl_->held().all(); }

std::optional<int64_t> GroupConsumer::Position(const TopicPartition& where) const {
  return impl_->held().Position(where);
}

std::string GroupConsumer::trouble() const {
  const Status usable = impl_->fork_guard().Check();
  return usable.ok() ? impl_->trouble() : usable.error().message;
}

Status GroupConsumer::Close(int64_t timeout_ms) {
  TRY(impl_->fork_guard().Check());
  return impl_->Close(timeout_ms);
}

}  // namespace jangada::client
