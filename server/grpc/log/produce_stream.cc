#include "server/grpc/log/produce_stream.h"

#include <deque>
#include <map>
#include <memory>
#include <mutex>
#include <optional>

#include "base/turn_clock.h"
#include "server/grpc/call/arguments.h"
#include "server/grpc/call/call_scope.h"
#include "server/grpc/call/convert.h"
#include "server/grpc/call/status_map.h"
#include "server/grpc/forwarding/partition_finder.h"
#include "server/grpc/forwarding/produce_queue.h"
#include "server/grpc/intake/expand.h"
#include "server/grpc/intake/intake.h"
#include "server/grpc/intake/wire_message.h"
#include "server/grpc/log/early_requests.h"
#include "server/grpc/log/quota_pacer.h"

namespace jangada::server::grpc_api {
namespace {

/// A new stream of a client in debt waits so long at most before its first request is read: no ack
/// has told the client yet that the node is alive.
constexpr int64_t kMaxFirstPauseUs = 1'000'000;

/// Counts the refusal, too.
grpc::Status TooFarAhead(ServiceContext& shared, const std::string& client) {
  static constexpr troubles::Trouble kIgnoresPauses = {
      .kind = "requests_refused",
      .severity = troubles::Severity::kNotice,
      .what = "ended throttled produce streams",
      .impact = "too many of one address send on while they pause for their quota",
      .next = "have that client send nothing during throttle_time_ms, or raise its quota"};
  troubles::Note(kIgnoresPauses, "the last from " + client);
  const Error error{ErrorCode::kThrottled,
                    "More than " + std::to_string(shared.parking.of_address()) +
                        " streams of this address send on while they pause for their quota. Open a "
                        "new stream, and send nothing during an ack's throttle_time_ms."};
  return StatusOf(error, nullptr, shared.broker);
}

class ProduceStreamCall final : public grpc::ServerBidiReactor<grpc::ByteBuffer, grpc::ByteBuffer>,
                                public std::enable_shared_from_this<ProduceStreamCall> {
 public:
  ProduceStreamCall(ServiceContext& shared, const grpc::CallbackServerContext& context,
                    bool is_narrow)
      : shared_(shared),
        is_narrow_(is_narrow),
        intake_(shared, context),
        scope_(ScopeOf(context, kUnboundedUs, std::make_shared<CancellationToken>())) {}

  void Begin(const std::shared_ptr<ProduceStreamCall>& self) {
    self_ = self;
    intake_.AdmitStream(v1::ProduceStreamRequest::default_instance(),
                        [self](Admission admission) { self->OnAdmission(std::move(admission)); });
  }

 private:
  void OnAdmission(Admission admission) {
    admission_ = std::move(admission);
    scope_.SetCaller(admission_);
    shared_.meter.Began(admission_.rule());
    if (!admission_.ok()) return Refuse(admission_.refusal());
    early_.SetAddress(admission_.caller().host);
    admission_.WhenTokenEnds([weak = weak_from_this()] {
      if (auto call = weak.lock()) call->OnTokenEnded();
    });
    stopping_id_ = shared_.stopping.OnCancel([weak = weak_from_this()] {
      if (auto call = weak.lock()) call->Stop();
    });
    Pause(std::min(pacer_.DebtUs(), kMaxFirstPauseUs));
    Taken();
  }

  /// A request between its reading and the writing of its ack.
  struct Ticket {
    int64_t number = 0;
    size_t bytes = 0;
    bool budgeted = false;  // its bytes are taken from the node's budget
    TimePoint read_at = Now();
    TimePoint until = read_at;  // it is given up then
    TopicPartition where;
    std::shared_ptr<AddressShares::Share> share;  // of its address
  };
  struct OpenQueue {
    std::shared_ptr<ProduceQueue> queue;
    size_t unanswered = 0;
  };
  struct Ack {
    v1::ProduceStreamResponse message;
    size_t bytes = 0;
  };

  // gRPC's callbacks.
  void OnReadDone(bool ok) override;
  void OnWriteDone(bool ok) override;
  void OnCancel() override;
  void OnDone() override {
    shared_.stopping.Forget(stopping_id_);
    intake_.Release();
    self_.reset();
  }

  void ReadRequest();
  void TakeRoom(Ticket ticket);
  void Take(Ticket ticket);
  void Append(Ticket ticket, v1::ProduceRequest& request, const Result<int32_t>& partition);
  void Answer(Ticket ticket, Result<ProduceResult> result);
  void Stop();
  void OnTokenEnded();
  void Refuse(const grpc::Status& status);

  void Pause(int64_t pause_us);
  void Taken();
  void OnPauseOver();
  void GoOn(bool has_just_read = false);
  void EndThrottled();
  void WriteOn();
  void DropAcks();
  void FinishIfOver();

  ServiceContext& shared_;
  const bool is_narrow_;
  Intake intake_;
  // Both are constant after OnAdmission.
  Admission admission_;
  CallScope scope_;
  const QuotaPacer pacer_{shared_, admission_, scope_, quotas::Direction::kProduce};
  const std::shared_ptr<PartitionFinder> finder_ =
      std::make_shared<PartitionFinder>(shared_.broker, scope_);
  std::shared_ptr<ProduceStreamCall> self_;
  uint64_t stopping_id_ = 0;
  CancellationToken no_more_pauses_;
  grpc::ByteBuffer arriving_;  // belongs to the read
  // These belong to the request that is being taken.
  grpc::ByteBuffer arrived_;
  v1::ProduceStreamRequest read_;
  size_t read_weight_ = 0;
  std::optional<AddressShares::Share> waiting_;
  grpc::ByteBuffer leaving_;  // belongs to the write

  // Under mutex_.
  std::mutex mutex_;
  EarlyRequests early_{shared_.parking};
  std::map<TopicPartition, OpenQueue> queues_;
  std::deque<Ack> acks_;  // the front is being written if writing_
  size_t requests_ = 0;   // read, ack not written
  size_t bytes_ = 0;      // of those
  bool reading_ = false;
  bool taking_ = true;    // a request is being taken, or the call begins
  QuotaPause pause_;      // before the next request is taken
  bool pausing_ = false;  // its timer runs
  bool writing_ = false;
  bool half_closed_ = false;  // no further request comes
  bool stopped_ = false;      // no further request is read
  grpc::Status refusal_;      // why; OK: the node stops
  bool gone_ = false;         // nobody hears us any more
  bool finished_ = false;
};

void ProduceStreamCall::OnReadDone(bool ok) {
  {
    const std::lock_guard lock(mutex_);
    reading_ = false;
    half_closed_ = !ok;
    if (ok) early_.Push(arriving_);
  }
  const auto self = shared_from_this();
  GoOn(/*has_just_read=*/true);
  if (!ok) FinishIfOver();
}

void ProduceStreamCall::ReadRequest() {
  if (const grpc::Status known = admission_.Reauthenticate(); !known.ok()) return Refuse(known);
  const grpc::Status expanded = Expand(arrived_, shared_.options.max_message_bytes);
  if (!expanded.ok()) return Refuse(expanded);
  Ticket ticket;
  ticket.bytes = arrived_.Length();
  const Result<size_t> weight = ParseRequest(arrived_, &read_);
  if (!weight.ok()) return Refuse(StatusOf(weight.error(), nullptr, shared_.broker));
  const bool only_renews = !read_.token().empty() && read_.produce().ByteSizeLong() == 0;
  admission_.Renew(std::exchange(*read_.mutable_token(), {}));
  if (only_renews) return Taken();
  read_weight_ = *weight;
  ticket.number = read_.number();
  {
    const std::lock_guard lock(mutex_);
    ++requests_;
    bytes_ += ticket.bytes;
  }
  ticket.where = {read_.produce().topic(), read_.produce().partition()};
  Status checked = admission_.Authorize(read_);
  if (checked.ok()) checked = CheckProduce(read_.produce());
  if (checked.ok()) {
    Pause(pacer_.Charge(ticket.bytes).debt_us);
    ticket.until =
        AfterNow(*WaitOf("timeout_ms", read_.produce().timeout_ms(), kDefaultCallUs, kMaxCallUs));
    return TakeRoom(std::move(ticket));
  }
  Answer(std::move(ticket), checked.error());
  Taken();
}

/// While the node holds too many bytes the request waits, and with it those behind it.
void ProduceStreamCall::TakeRoom(Ticket ticket) {
  const bool waits = MicrosUntil(ticket.until) > 0 && !scope_.cancellation->cancelled();
  const std::string& client = admission_.caller().host;
  if (std::optional share = shared_.request_bytes.TryTake(client, ticket.bytes)) {
    ticket.budgeted = shared_.produce_bytes.TryTake(ticket.bytes);
    if (ticket.budgeted) {
      ticket.share = std::make_shared<AddressShares::Share>(*std::move(share));
      return Take(std::move(ticket));
    }
  }
  if (!waiting_) waiting_ = shared_.waiting_bytes.TryTake(client, read_weight_);
  if (waits && waiting_) {
    return RunAfter(
        kMaxBackoffUs / 4, [self = shared_from_this(), ticket = std::move(ticket)]() mutable {
          const bool is_costly = ticket.bytes > kCheapRequestBytes;
          self->shared_.RunByCost(
              is_costly, self->scope_.turn,
              [self, ticket = std::move(ticket)]() mutable { self->TakeRoom(std::move(ticket)); });
        });
  }
  Answer(std::move(ticket), Throttled(shared_, client));
  Taken();
}

/// A request whose topic is not known yet is set aside, and the stream goes on. If the node has no
/// room for it to wait, it is refused at once.
void ProduceStreamCall::Take(Ticket ticket) {
  v1::ProduceRequest& request = *read_.mutable_produce();
  const uint64_t turn = shared_.turn++;
  const Result<int32_t> partition = finder_->Find(request, turn);
  const bool is_unknown = PartitionFinder::IsUnknown(partition);
  const std::string& client = admission_.caller().host;
  if (is_unknown && !waiting_) waiting_ = shared_.waiting_bytes.TryTake(client, read_weight_);
  if (!is_unknown || !waiting_) {
    Append(std::move(ticket), request, partition);
  } else {
    finder_->Await(
        std::move(request), turn,
        [self = shared_from_this(), ticket = std::move(ticket), room = std::move(waiting_)](
            v1::ProduceRequest& waited, const Result<int32_t>& found) mutable {
          self->Append(std::move(ticket), waited, found);
        });
  }
  Taken();
}

void ProduceStreamCall::Append(Ticket ticket, v1::ProduceRequest& request,
                               const Result<int32_t>& partition) {
  if (!partition.ok()) return Answer(std::move(ticket), partition.error());
  ticket.where.partition = *partition;
  Result<Bytes> batch = request.batch().empty() ? BatchFrom(request, shared_.broker.DateMs())
                                                : Bytes(std::move(*request.mutable_batch()));
  if (!batch.ok()) return Answer(std::move(ticket), batch.error());
  std::shared_ptr<ProduceQueue> queue;
  {
    const std::lock_guard lock(mutex_);
    OpenQueue& entry = queues_[ticket.where];
    if (entry.queue == nullptr)
      entry.queue = std::make_shared<ProduceQueue>(shared_.forwarding, ticket.where, scope_);
    ++entry.unanswered;
    queue = entry.queue;
  }
  queue->Add(std::move(*batch), TransactionOf(request), ticket.until,
             [self = shared_from_this(), ticket](Result<ProduceResult> result) mutable {
               {
                 const std::lock_guard lock(self->mutex_);
                 auto entry = self->queues_.find(ticket.where);
                 if (--entry->second.unanswered == 0) self->queues_.erase(entry);
               }
               self->Answer(std::move(ticket), std::move(result));
             });
}

void ProduceStreamCall::Answer(Ticket ticket, Result<ProduceResult> result) {
  Ack ack;
  ack.bytes = ticket.bytes;
  ack.message.set_number(ticket.number);
  if (result.ok()) {
    ToProto(*result, ticket.where.partition, ack.message.mutable_ack());
  } else {
    *ack.message.mutable_error() = DetailOf(result.error(), &ticket.where, shared_.broker);
  }
  if (ticket.budgeted) shared_.produce_bytes.Return(ticket.bytes);
  if (ticket.share != nullptr) *ticket.share = {};
  shared_.meter.Answered(admission_.rule(), -MicrosUntil(ticket.read_at));
  {
    const std::lock_guard lock(mutex_);
    if (result.ok()) {
      ack.message.mutable_ack()->set_throttle_time_ms(quotas::ToMillis(pacer_.LeftOf(pause_)));
    }
    acks_.push_back(std::move(ack));
    if (gone_ && !writing_) DropAcks();
  }
  WriteOn();
  FinishIfOver();
}

void ProduceStreamCall::Pause(int64_t pause_us) {
  if (pause_us == 0) return;
  const std::lock_guard lock(mutex_);
  pause_ = pacer_.PauseFor(pause_us);
  pause_.called_off = &no_more_pauses_;
}

void ProduceStreamCall::Taken() {
  read_ = v1::ProduceStreamRequest();  // an idle stream holds nothing of its last request
  waiting_.reset();
  std::optional<QuotaPause> pause;
  {
    const std::lock_guard lock(mutex_);
    taking_ = false;
    pausing_ = !finished_ && pacer_.LeftOf(pause_) > 0;
    if (pausing_) pause = pause_;
    if (!pausing_) early_.Unpark();
  }
  GoOn();
  if (!pause) return FinishIfOver();
  pacer_.Await(*pause, [self = shared_from_this()] { self->OnPauseOver(); });
}

void ProduceStreamCall::OnPauseOver() {
  {
    const std::lock_guard lock(mutex_);
    pausing_ = false;
    if (early_.MustGiveWay()) EndThrottled();
  }
  GoOn();
  FinishIfOver();
}

/// Takes or reads the next request, if there is room for it and somebody to answer to.
void ProduceStreamCall::GoOn(bool has_just_read) {
  {
    // A read is begun under the lock: never after the call was finished.
    const std::lock_guard lock(mutex_);
    if (taking_ || stopped_ || gone_ || finished_) return;
    if (pausing_ && !early_.ParkIfFull()) return EndThrottled();
    const bool room = bytes_ < shared_.options.max_stream_bytes_in_flight &&
                      requests_ < kMaxStreamRequestsInFlight;
    if (pausing_ ? is_narrow_ || early_.is_parked() : !room) return;
    if (pausing_ || early_.empty()) {
      if (!half_closed_ && !std::exchange(reading_, true)) StartRead(&arriving_);
      return;
    }
    taking_ = true;
    early_.PopInto(arrived_);
  }
  const auto take = [self = shared_from_this()] {
    const TurnClock::GrpcTurn turn;
    self->shared_.RunByCost(IsCostlyToRead(self->arrived_), self->scope_.turn,
                            [self] { self->ReadRequest(); });
  };
  // By a timer, or a row of early requests would be taken by recursion.
  has_just_read ? take() : RunAfter(0, take);
}

/// REQUIRES: mutex_ held, in a pause or at its end, which finishes the call.
void ProduceStreamCall::EndThrottled() {
  refusal_ = TooFarAhead(shared_, admission_.caller().host);
  stopped_ = true;
  early_.Clear();
  no_more_pauses_.Cancel();
}

void ProduceStreamCall::WriteOn() {
  grpc::WriteOptions options;
  const v1::ProduceStreamResponse* message = nullptr;
  {
    const std::lock_guard lock(mutex_);
    if (writing_ || finished_ || gone_ || acks_.empty()) return;
    writing_ = true;
    message = &acks_.front().message;
    if (acks_.size() > 1) options.set_buffer_hint();  // the next one follows at once
  }
  leaving_ = ToWire(*message);
  StartWrite(&leaving_, options);
}

void ProduceStreamCall::OnWriteDone(bool ok) {
  {
    const std::lock_guard lock(mutex_);
    writing_ = false;
    bytes_ -= acks_.front().bytes;
    --requests_;
    acks_.pop_front();
    if (!ok) gone_ = true;
    if (gone_) DropAcks();
  }
  WriteOn();
  GoOn();
  FinishIfOver();
}

void ProduceStreamCall::OnCancel() {
  scope_.cancellation->Cancel();
  {
    const std::lock_guard lock(mutex_);
    gone_ = true;
    if (!writing_) DropAcks();
  }
  FinishIfOver();
}

void ProduceStreamCall::Stop() {
  {
    const std::lock_guard lock(mutex_);
    stopped_ = true;
  }
  FinishIfOver();
}

/// As Refuse, but a request may be being taken.
void ProduceStreamCall::OnTokenEnded() {
  {
    const std::lock_guard lock(mutex_);
    if (finished_ || stopped_) return;
    refusal_ = admission_.Reauthenticate();
    stopped_ = true;
  }
  FinishIfOver();
}

/// Earlier requests are still answered; the status says that all others were not done.
void ProduceStreamCall::Refuse(const grpc::Status& status) {
  {
    const std::lock_guard lock(mutex_);
    refusal_ = status;
    taking_ = false;
    stopped_ = true;
  }
  FinishIfOver();
}

/// REQUIRES: mutex_ held, gone_, nothing being written.
void ProduceStreamCall::DropAcks() {
  requests_ -= acks_.size();
  acks_.clear();
}

/// Ends the call once every request that was read has its answer written, or has nobody to hear it.
void ProduceStreamCall::FinishIfOver() {
  grpc::Status status = grpc::Status::OK;
  {
    const std::lock_guard lock(mutex_);
    if (finished_ || writing_ || pausing_ || taking_ || requests_ > 0) return;
    const bool is_complete = half_closed_ && early_.empty() && refusal_.ok();
    if (!is_complete && !stopped_ && !gone_) return;
    finished_ = true;
    early_.Clear();
    if (gone_) {
      status = grpc::Status::CANCELLED;
    } else if (!is_complete) {
      status = refusal_.ok() ? StatusOf(Stopping(), nullptr, shared_.broker) : refusal_;
    }
  }
  shared_.meter.Ended(admission_.rule(), status.error_code());
  Finish(status);
}

}  // namespace

grpc::ServerBidiReactor<grpc::ByteBuffer, grpc::ByteBuffer>* StartProduceStream(
    bool is_narrow, ServiceContext& shared, const grpc::CallbackServerContext& context) {
  auto call = std::make_shared<ProduceStreamCall>(shared, context, is_narrow);
  call->Begin(call);
  return call.get();
}

}  // namespace jangada::server::grpc_api
