#include "jangada/producer.h"

#include <utility>

#include "client/producer/producer_impl.h"
#include "jangada/client.h"

namespace jangada::client {
namespace {

constexpr int kLastRounds = 1'000;

}  // namespace

Producer::Producer(Client& client, ProducerOptions options)
    : Producer(std::make_shared<Impl>(client.core(), options), client.core().loop) {}

Producer::Producer(std::shared_ptr<Impl> impl, ThreadExecutor& loop)
    : loop_(loop), impl_(std::move(impl)) {
  loop_.RunAndWait([this] { impl_->Open(); });
}

Producer::~Producer() {
  impl_->Shut();
  loop_.RunAndWait([this] { impl_->Close(); });
  // A callback that sends again is called again, in vain; one that never gives up is left alone.
  for (int i = 0; i < kLastRounds && impl_->under_way() > 0; ++i) loop_.RunAndWait([] {});
  loop_.RunAndWait([this] { impl_.reset(); });  // its streams and timers belong to the loop
}

void Producer::Send(const std::string& topic, Record record, Callback<Result<Delivery>> done,
                    std::optional<int32_t> partition) {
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
  auto pending = impl_->MakePending(topic, std::move(record), std::move(done), partition);
  if (impl_->TrySubmit(&pending)) return true;
  record = std::move(pending.record);
  done = std::move(pending.done);
  return false;
}

bool Producer::Flush(int64_t timeout_ms) { return impl_->Flush(timeout_ms); }

bool Producer::Close(int64_t timeout_ms) {
  impl_->Shut();
  const bool through = impl_->Flush(timeout_ms);
  loop_.RunAndWait([this] { impl_->Close(); });
  return through;
}

int64_t Producer::under_way() const { return impl_->under_way(); }

int64_t Producer::acknowledged_requests() const { return impl_->acknowledged_requests(); }

}  // namespace jangada::client
