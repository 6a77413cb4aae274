#include "jangada/consumer.h"

#include "base/invalid.h"
#include "client/consumer/consumer_impl.h"
#include "jangada/client.h"

namespace jangada::client {

Consumer::Consumer(Client& client, ConsumerOptions options)
    : impl_(std::make_shared<Impl>(client.core(), options)), core_(client.core()) {
  (void)core_.RunOnLoop([this] { impl_->Open(); });
}

Consumer::~Consumer() {
  if (core_.fork_guard.inherited()) Leak(std::move(impl_));
  (void)core_.RunOnLoop([this] { impl_->Close(); });
}

void Consumer::Assign(const TopicPartition& where, Start start) {
  (void)core_.RunOnLoop([&] { impl_->Assign(where, start); });
}

void Consumer::Assign(const TopicPartition& where, int64_t offset) {
  Assign(where, Start::Offset(offset));
}

void Consumer::AssignTopic(const std::string& topic, Start start) {
  (void)core_.RunOnLoop([&] { impl_->AssignTopic(topic, start); });
}

void Consumer::Unassign(const TopicPartition& where) {
  (void)core_.RunOnLoop([&] { impl_->Unassign(where); });
}

void Consumer::UnassignTopic(const std::string& topic) {
  (void)core_.RunOnLoop([&] { impl_->UnassignTopic(topic); });
}

Status Consumer::Seek(const TopicPartition& where, Start start) {
  Status found;
  TRY(core_.RunOnLoop([&] { found = impl_->Seek(where, start); }));
  return found;
}

Status Consumer::Pause(const TopicPartition& where) {
  Status found;
  TRY(core_.RunOnLoop([&] { found = impl_->Pause(where, true); }));
  return found;
}

Status Consumer::Resume(const TopicPartition& where) {
  Status found;
  TRY(core_.RunOnLoop([&] { found = impl_->Pause(where, false); }));
  return found;
}

std::vector<TopicPartition> Consumer::assignment() const {
  if (core_.fork_guard.inherited()) return {};
  return impl_->ahead().assignment();
}

std::optional<int64_t> Consumer::Position(const TopicPartition& where) const {
  if (core_.fork_guard.inherited()) return std::nullopt;
  return impl_->ahead().position(where);
}

Result<ConsumedRecords> Consumer::Poll(int64_t timeout_ms) {
  TRY(core_.fork_guard.Check());
  return impl_->Poll(SIZE_MAX, timeout_ms);
}

Result<ConsumedRecords> Consumer::PollAtMost(int32_t max_records, int64_t timeout_ms) {
  TRY(core_.fork_guard.Check());
  if (max_records < 1) {
    return Invalid("max_records is " + std::to_string(max_records) + "; it must be 1 or more");
  }
  return impl_->Poll(static_cast<size_t>(max_records), timeout_ms);
}

void Consumer::Wakeup() {
  if (!core_.fork_guard.inherited()) impl_->Wakeup();
}

std::string Consumer::trouble() const {
  const Status usable = core_.fork_guard.Check();
  return usable.ok() ? impl_->ahead().trouble() : usable.error().message;
}

}  // namespace jangada::client
