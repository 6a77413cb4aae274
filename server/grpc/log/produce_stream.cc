#include "server/grpc/log/produce_stream.h"

#include <deque>
#include <map>
#include <memory>
#include <mutex>
#include <optional>

#include "base/turn_clock.h"
#include "server/grpc/call/arguments.h"
#include "server/grpc/call/convert.h"
#include "server/grpc/call/status_map.h"
#include "server/grpc/call/stream_call.h"
#include "server/grpc/forwarding/partition_finder.h"
#include "server/grpc/forwarding/produce_queue.h"
#include "server/grpc/intake/expand.h"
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

class ProduceStreamCall final : public StreamCall {
 public:
  ProduceStreamCall(ServiceContext& shared, const grpc::CallbackServerContext& context,
                    bool is_narrow)
      : StreamCall(shared, context), is_narrow_(is_narrow) {}

 private:
  void Begin() override { AdmitStream(v1::ProduceStreamRequest::default_instance()); }
  void OnAdmitted() override {
    early_.SetAddress(admission_.caller().host);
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

  void OnReadDone(bool ok) override;
  void OnWriteDone(bool ok) override;
  std::optional<grpc::Status> TryConclude() override;

  void ReadRequest();
  void TakeRoom(Ticket ticket);
  void Take(Ticket ticket);
  void Append(Ticket ticket, v1::ProduceRequest& request, const Result<int32_t>& partition);
  void Answer(Ticket ticket, Result<ProduceResult> result);
  void Refuse(const grpc::Status& status);

  void Pause(int64_t pause_us);
  void Taken();
  void OnPauseOver();
  void GoOn(bool has_just_read = false);
  void EndThrottled();
  void WriteOn();

  const bool is_narrow_;
  const QuotaPacer pacer_{shared_, admission_, scope_, quotas::Direction::kProduce};
  const std::shared_ptr<PartitionFinder> finder_ =
      std::make_shared<PartitionFinder>(shared_.broker, scope_);
  CancellationToken no_more_pauses_;
  grpc::ByteBuffer arriving_;  // belongs to the read
  // These belong to the request that is being taken.
  grpc::ByteBuffer arrived_;
  v1::ProduceStreamRequest read_;
  size_t read_weight_ = 0;
  std::optional<AddressShares::Share> waiting_;
  grpc::ByteBuffer leaving_;  // belongs to the write

  // Under mutex_.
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
  bool has_refused_ = false;  // a request that has arrived gets no ack
};

void ProduceStreamCall::OnReadDone(bool ok) {
  {
    const std::lock_guard lock(mutex_);
    reading_ = false;
    half_closed_ = !ok;
    if (ok) early_.Push(arriving_);
  }
  const auto self = SharedFrom(this);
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
        kMaxBackoffUs / 4, [self = SharedFrom(this), ticket = std::move(ticket)]() mutable {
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
        [self = SharedFrom(this), ticket = std::move(ticket), room = std::move(waiting_)](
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
             [self = SharedFrom(this), ticket](Result<ProduceResult> result) mutable {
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
    shared_.meter.CountStatus(admission_, PresentationOf(result.error().code).code);
  }
  if (ticket.budgeted) shared_.produce_bytes.Return(ticket.bytes);
  if (ticket.share != nullptr) *ticket.share = {};
  shared_.meter.Answered(admission_, -MicrosUntil(ticket.read_at));
  {
    const std::lock_guard lock(mutex_);
    if (result.ok()) {
      ack.message.mutable_ack()->set_throttle_time_ms(quotas::ToMillis(pacer_.LeftOf(pause_)));
    }
    acks_.push_back(std::move(ack));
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
  pacer_.Await(*pause, [self = SharedFrom(this)] { self->OnPauseOver(); });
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
    if (taking_ || ending_ || finished_) return;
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
  const auto take = [self = SharedFrom(this)] {
    const TurnClock::GrpcTurn turn;
    self->shared_.RunByCost(IsCostlyToRead(self->arrived_), self->scope_.turn,
                            [self] { self->ReadRequest(); });
  };
  // By a timer, or a row of early requests would be taken by recursion.
  has_just_read ? take() : RunAfter(0, take);
}

/// REQUIRES: mutex_ held, in a pause or at its end, which finishes the call.
void ProduceStreamCall::EndThrottled() {
  ending_ = TooFarAhead(shared_, admission_.caller().host);
  has_refused_ = true;
  early_.Clear();
  no_more_pauses_.Cancel();
}

void ProduceStreamCall::WriteOn() {
  grpc::WriteOptions options;
  const v1::ProduceStreamResponse* message = nullptr;
  {
    const std::lock_guard lock(mutex_);
    if (writing_ || finished_ || disconnected_ || acks_.empty()) return;
    writing_ = true;
    message = &acks_.front().message;
    if (acks_.size() > 1) options.set_buffer_hint();  // the next one follows at once
  }
  leaving_ = ToWire(*message);
  StartWrite(&leaving_, options);
}

void ProduceStreamCall::OnWriteDone(bool ok) {
  if (!ok) OnCancel();
  {
    const std::lock_guard lock(mutex_);
    writing_ = false;
    bytes_ -= acks_.front().bytes;
    --requests_;
    acks_.pop_front();
  }
  WriteOn();
  GoOn();
  FinishIfOver();
}

/// Earlier requests are still answered; the status says that all others were not done.
void ProduceStreamCall::Refuse(const grpc::Status& status) {
  End(status);  // first, so that no other thread takes the next request
  {
    const std::lock_guard lock(mutex_);
    has_refused_ = true;
    taking_ = false;
  }
  FinishIfOver();
}

/// The call is over once every request that was read has its ack written, or has nobody to hear it.
std::optional<grpc::Status> ProduceStreamCall::TryConclude() {
  const size_t unheard = disconnected_ ? acks_.size() : 0;
  if (writing_ || pausing_ || taking_ || requests_ > unheard) return std::nullopt;
  if (half_closed_ && early_.empty() && !has_refused_) return grpc::Status::OK;
  if (ending_) early_.Clear();
  return ending_;
}

}  // namespace

grpc::ServerBidiReactor<grpc::ByteBuffer, grpc::ByteBuffer>* StartProduceStream(
    bool is_narrow, ServiceContext& shared, const grpc::CallbackServerContext& context) {
  return StreamCall::Start<ProduceStreamCall>(shared, context, is_narrow);
}

}  // namespace jangada::server::grpc_api
