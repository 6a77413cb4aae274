#include "client/queues/receive_stream.h"

#include <grpcpp/grpcpp.h>

#include <mutex>

#include "client/routing/ask.h"
#include "client/wire/plain_record.h"
#include "jangada/v1/queue.grpc.pb.h"

namespace jangada::client {
namespace {

static_assert(static_cast<int>(Settlement::Outcome::kAccept) == v1::Settlement::ACCEPT &&
              static_cast<int>(Settlement::Outcome::kRetry) == v1::Settlement::RETRY &&
              static_cast<int>(Settlement::Outcome::kReject) == v1::Settlement::REJECT &&
              static_cast<int>(Settlement::Outcome::kRenew) == v1::Settlement::RENEW &&
              static_cast<int>(Settlement::Outcome::kReturn) == v1::Settlement::RETURN);

/// Takes the bytes out of the message.
QueueDelivery DeliveryFrom(v1::ReceiveResponse::Delivery& from) {
  return {.where = {from.topic(), from.partition()},
          .record = PlainRecordFrom(*from.mutable_record()),
          .delivery_count = from.delivery_count(),
          .id = from.delivery_id()};
}

WorkerNews NewsFrom(v1::ReceiveResponse response) {
  WorkerNews news;
  const v1::ReceiveResponse::Subscribed& subscribed = response.subscribed();
  news.worker_id = subscribed.worker_id();
  news.missing_topics = {subscribed.missing_topics().begin(), subscribed.missing_topics().end()};
  for (v1::ReceiveResponse::Delivery& one : *response.mutable_deliveries()) {
    news.deliveries.push_back(DeliveryFrom(one));
  }
  for (const v1::ReceiveResponse::Settled& one : response.settled()) {
    const v1::Settlement& settlement = one.settlement();
    RecordPlace place{{settlement.topic(), settlement.partition()}, settlement.offset()};
    if (settlement.outcome() == v1::Settlement::OUTCOME_UNSPECIFIED) {
      news.losses.emplace_back(std::move(place), FailureOf(one.error()).error);
    } else if (one.has_error()) {
      news.answers.emplace_back(std::move(place), FailureOf(one.error()));
    } else {
      news.answers.emplace_back(std::move(place), std::nullopt);
    }
  }
  return news;
}

class GrpcReceiveStream final : public ReceiveStream {
 public:
  GrpcReceiveStream(Channels& channels, std::string node,
                    std::unique_ptr<grpc::ClientContext> context, const CallToken& token,
                    const v1::ReceiveRequest& subscription)
      : channels_(channels), node_(std::move(node)), context_(std::move(context)), token_(token) {
    context_->set_initial_metadata_corked(true);  // so the start is no operation of its own
    call_ = v1::Queue::Stub(channels.To(node_)).PrepareAsyncReceive(context_.get(), &queue_);
    call_->StartCall(nullptr);
    call_->Write(subscription, &is_writing_);
    call_->Read(&response_, &response_);
  }

  ~GrpcReceiveStream() override {
    constexpr int64_t kWaitMs = 1000;
    if (!ended_) Cancel();
    while (!ended_) Await(kWaitMs);
    queue_.Shutdown();
    void* tag = nullptr;
    bool ok = false;
    while (queue_.Next(&tag, &ok)) {
    }
  }

  bool is_writable() const override {
    const std::lock_guard lock(mutex_);
    return !is_writing_ && !is_shut_;
  }

  bool has_renewal() const override {
    const std::lock_guard lock(mutex_);
    return token_.HasRenewal();
  }

  void Write(const std::vector<Settlement>& settlements) override {
    v1::ReceiveRequest request;
    for (const Settlement& from : settlements) {
      v1::Settlement& to = *request.add_settlements();
      to.set_topic(from.place.where.topic);
      to.set_partition(from.place.where.partition);
      to.set_offset(from.place.offset);
      to.set_outcome(static_cast<v1::Settlement::Outcome>(from.outcome));
      if (from.delay_ms) to.set_delay_ms(*from.delay_ms);
      to.set_delivery_id(from.delivery_id);
      to.set_reason(from.reason);
    }
    const std::lock_guard lock(mutex_);
    if (is_shut_) return;
    is_writing_ = true;
    request.set_token(token_.TakeRenewal());
    call_->Write(request, &is_writing_);  // which serializes it at once
  }

  void HalfClose() override {
    const std::lock_guard lock(mutex_);
    if (!std::exchange(is_shut_, true)) call_->WritesDone(&is_writing_);
  }

  void Cancel() override { context_->TryCancel(); }

  std::optional<WorkerNews> Await(int64_t timeout_ms) override {
    const gpr_timespec deadline =
        gpr_time_add(gpr_now(GPR_CLOCK_MONOTONIC), gpr_time_from_millis(timeout_ms, GPR_TIMESPAN));
    void* tag = nullptr;
    bool ok = false;
    if (queue_.AsyncNext(&tag, &ok, deadline) != grpc::CompletionQueue::GOT_EVENT) return {};
    if (tag == &response_ && ok) {
      WorkerNews news = NewsFrom(std::exchange(response_, {}));
      call_->Read(&response_, &response_);
      return news;
    }
    const std::lock_guard lock(mutex_);
    is_shut_ = is_shut_ || !ok;
    if (tag == &is_writing_) is_writing_ = false;
    if (tag == &response_) call_->Finish(&status_, &status_);
    if (tag == &status_) ended_ = true;
    return {};
  }

  bool ended() const override { return ended_; }
  std::optional<Failure> Outcome() override {
    const std::lock_guard lock(mutex_);
    return channels_.Outcome(node_, status_, token_);
  }

 private:
  Channels& channels_;
  const std::string node_;
  grpc::CompletionQueue queue_;
  const std::unique_ptr<grpc::ClientContext> context_;
  std::unique_ptr<grpc::ClientAsyncReaderWriter<v1::ReceiveRequest, v1::ReceiveResponse>> call_;
  // The addresses of `response_`, `status_` and `is_writing_` are the tags of their operations.
  v1::ReceiveResponse response_;
  grpc::Status status_;
  bool ended_ = false;

  // Under mutex_.
  mutable std::mutex mutex_;
  CallToken token_;
  bool is_writing_ = true;
  bool is_shut_ = false;
};

}  // namespace

Reply<std::unique_ptr<ReceiveStream>> ReceiveStream::Open(Core& core, const std::string& node,
                                                          const QueueWorkerOptions& options,
                                                          const std::string& worker_id) {
  const int64_t try_ms = core.options.try_timeout_ms;
  const Reply<Freshness> confirmed = ConfirmNode(core, {node, try_ms});
  if (!confirmed.ok()) return confirmed.failure();
  auto context = std::make_unique<grpc::ClientContext>();
  const Reply<CallToken> token = core.channels.AuthenticateAndWait(node, context.get(), try_ms);
  if (!token.ok()) return token.failure();
  v1::ReceiveRequest request;
  v1::ReceiveRequest::Subscribe& subscribe = *request.mutable_subscribe();
  subscribe.set_queue(options.queue);
  for (const std::string& topic : options.topics) subscribe.add_topics(topic);
  subscribe.set_max_in_flight(options.max_in_flight);
  subscribe.set_max_work_ms(static_cast<int32_t>(options.max_work_ms));
  subscribe.set_worker_id(worker_id);
  return std::unique_ptr<ReceiveStream>(std::make_unique<GrpcReceiveStream>(
      core.channels, node, std::move(context), token.value(), request));
}

}  // namespace jangada::client
