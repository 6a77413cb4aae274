#include "jangada/producer.h"

#include <utility>

#include "client/producer/producer_impl.h"
#include "jangada/client.h"

namespace jangada::client {
namespace {

constexpr int kLastRounds = 1'000;

/// On the caller's thread, since the client's does not exist here.
void RefuseInChild(const Core& core, Callback<Result<Delivery>> done) {
  const Error why = core.fork_guard.Check().error();
  done ? done(why) : core.Warn("a record was not sent: " + why.message);
}

}  // namespace

Producer::Producer(Client& client, ProducerOptions options)
    : Producer(std::make_shared<Impl>(client.core(), options), client.core()) {}

Producer::Producer(std::shared_ptr<Impl> impl, Core& core) : core_(core), impl_(std::move(impl)) {
  (void)core_.RunOnLoop([this] { impl_->Open(); });
}

Producer::~Producer() {
  if (core_.fork_guard.inherited()) {
    Leak(std::move(impl_));
    return;
  }
  ThreadExecutor& loop = core_.loop;
  impl_->Shut();
  impl_->FlushAdmitted();
  loop.RunAndWait([this] { impl_->Close(); });
  // A callback that sends again is called again, in vain; one that never gives up is left alone.
  for (int i = 0; i < kLastRounds && impl_->under_way() > 0; ++i) loop.RunAndWait([] {});
  loop.RunAndWait([this] { impl_.reset(); });  // its streams and timers belong to the loop
}

void Producer::Send(const std::string& topic, Record record, Callback<Result<Delivery>> done,
                    std::optional<int32_t> partition) {
  if (core_.fork_guard.inherited()) return RefuseInChild(core_, std::move(done));
  impl_->Submit(impl_->MakePending(topic, std::move(record), std::move(done), partition));
}

std::future<Result<Delivery>> Producer::Send(const std::string& topic, Record record,
                                             std::optional<int32_t> partition) {
  std::promise<Result<Delivery>> promise;
  auto future = promise.get_future();
  Send(
      topic, std::move(record),
      [promise = std::move(promise)](Result<Delivery> delivery) mutable {
        promise.set_value(std::move(delivery));
      },
      partition);
  return future;
}

bool Producer::TrySend(const std::string& topic, Record&& record, Callback<Result<Delivery>>&& done,
                       std::optional<int32_t> partition) {
  if (core_.fork_guard.inherited()) {
    RefuseInChild(core_, std::move(done));
    return true;
  }
  auto pending = impl_->MakePending(topic, std::move(record), std::move(done), partition);
  if (impl_->TrySubmit(&pending)) return true;
  record = std::move(pending.record);
  done = std::move(pending.done);
  return false;
}

bool Producer::Flush(int64_t timeout_ms) {
  if (core_.fork_guard.inherited() || !impl_->Flush(timeout_ms)) return false;
  return !impl_->failures().TakeUnreportedSinceFlush();
}

bool Producer::Close(int64_t timeout_ms) {
  if (core_.fork_guard.inherited()) return false;
  impl_->Shut();
  const bool through = impl_->Flush(timeout_ms);
  core_.loop.RunAndWait([this] { impl_->Close(); });
  return through && !impl_->failures().HasUnreported();
}

Status Producer::TakeFirstFailure() {
  TRY(core_.fork_guard.Check());
  return impl_->failures().TakeFirst();
}

int64_t Producer::under_way() const {
  return core_.fork_guard.inherited() ? 0 : impl_->under_way();
}

int64_t Producer::acknowledged_requests() const { return impl_->acknowledged_requests(); }

}  // namespace jangada::client
