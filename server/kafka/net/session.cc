#include "server/kafka/net/session.h"

#include <algorithm>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <chrono>
#include <utility>

#include "base/coding.h"
#include "base/log.h"
#include "server/broker/handover_wait.h"
#include "server/kafka/apis.h"
#include "server/kafka/long_replies.h"
#include "server/kafka/net/await.h"
#include "server/kafka/net/session_group.h"
#include "server/kafka/net/tls_handshake.h"
#include "server/kafka/net/tls_stream.h"
#include "server/net/sockets.h"
#include "server/net/tls_context.h"

namespace jangada::server::kafka {
namespace {

namespace asio = boost::asio;
using boost::system::error_code;

/// The first two bytes of a produce: its key, 0.
constexpr std::string_view kProduceKey{"\0\0", 2};
/// Reads of one connection before the others of its thread get their turn.
constexpr int kReadsInARow = 4;
/// Requests that are handed on in a row: then the replies that are there already are counted.
constexpr int kFramesInARow = 4;
/// Replies above this count as memory of their address, where nothing else bounds them.
constexpr size_t kSmallReply = 4 << 10;
/// One read brings no more. So much belongs to the memory of each connection, not to its address.
constexpr size_t kReadAheadBytes = 128 << 10;
/// While a connection holds so much, it starts no request that may have a long reply. Otherwise one
/// client that does not read would fill the budget of its whole address.
constexpr size_t kMaxBytesBeforeLongReply = 256 << 10;
/// A muted connection looks so often whether the quotas have changed.
constexpr int64_t kMutedCheckUs = 1'000'000;
/// A request keeps the room for its reply so long after its handler has run. Then it waits for
/// something slow, such as a new topic, and must not hold up the other clients of its address.
constexpr std::chrono::microseconds kLongestReservation{250'000};
static_assert(kLongestReservation.count() > HandoverWait::kLongestUs,
              "a crowd's Metadata waits for a handover together, and is then answered at once");

bool AsksForLongReply(const Bytes& frame) {
  return frame.size() >= sizeof(int16_t) && MayHaveLongReply(LoadBig<int16_t>(frame.data()));
}

/// At once, not when it is written: many may come in one moment.
void CountIn(const std::shared_ptr<MemoryBudget>& budget, Reply* reply) {
  const size_t bytes = FrameBytes(*reply);
  if (bytes <= kSmallReply || reply->records.bytes() > 0) return;
  budget->Take(bytes);
  reply->budget = budget;
  reply->held = BudgetShare(*budget, bytes);
}

}  // namespace

Session::Session(asio::ip::tcp::socket socket, std::string address,
                 std::shared_ptr<MemoryBudget> request_bytes,
                 std::shared_ptr<const ListenerPolicy> listener, SessionGroup& group)
    : address_(std::move(address)),
      group_(group),
      connection_(std::make_shared<Connection>(
          group.dispatcher().shared(), std::move(listener), address_,
          [mailbox = group.mailbox()](Callback<> task) { mailbox->Post(std::move(task)); })),
      stream_(std::move(socket), group.buffers(), [this] { timeouts_.OnWritten(group_.NowUs()); }),
      cutter_(group.options().max_request_bytes),
      memory_(std::move(request_bytes)),
      reservation_(group.reply_budget(), address_),
      timeouts_(group.options(), group.NowUs()),
      reader_wake_(stream_.socket().get_executor(), asio::steady_timer::time_point::max()),
      writer_wake_(stream_.socket().get_executor(), asio::steady_timer::time_point::max()),
      reservation_end_(stream_.socket().get_executor()) {}

void Session::Start() {
  connection_->OnResume([self = weak_from_this()] {
    const auto session = self.lock();
    if (session == nullptr) return;
    session->OnStarted();
    session->reader_wake_.cancel();
  });
  running_loops_ = 2;
  const auto on_end = [self = shared_from_this()](const std::exception_ptr& thrown) {
    CHECK(thrown == nullptr);
    self->OnLoopEnd();
  };
  asio::co_spawn(stream_.socket().get_executor(), ReadLoop(), on_end);
  asio::co_spawn(stream_.socket().get_executor(), WriteLoop(), on_end);
}

void Session::OnLoopEnd() {
  if (--running_loops_ == 0) group_.OnEnded(*this);
}

// ---- closing ----

void Session::Refuse(const std::string& why) {
  if (!closed_) group_.LogRefused(address_, why);
  Close(why);
}

void Session::Close(const std::string& why) {
  if (std::exchange(closed_, true)) return;
  log::Debug("closed kafka connection address={} reason=\"{}\"", address_, why);
  gone_->Cancel();
  connection_->OnClosed();
  stream_.Close();
  if (handshake_ != nullptr) handshake_->OnClosed();
  reader_wake_.cancel();
  writer_wake_.cancel();
  reservation_end_.cancel();
  reservation_.Cancel();
  pipeline_.Abandon(&memory_.left_behind()->shares);
  memory_.CountFrame(0);
}

void Session::Drain() {
  draining_ = true;
  if (IsThrough() && pipeline_.writing_bytes() == 0) return Close("the node stops");
  reader_wake_.cancel();
  error_code ignored;
  stream_.socket().shutdown(asio::ip::tcp::socket::shutdown_receive, ignored);
}

void Session::Sweep(int64_t now_us) {
  if (timeouts_.HasVanished(stream_.fd(), now_us)) {
    ForgetUnsent(stream_.fd());
    return Close("the peer has vanished");
  }
  SweepLogin(now_us);
  if (!closed_) SweepReplies(now_us);
  if (!closed_) SweepRequests(now_us);
}

void Session::SweepLogin(int64_t now_us) {
  // Only at the second sweep, so that a user who changes its own password gets the answer.
  const bool is_revoked = connection_->IsRevoked();
  if (std::exchange(was_revoked_, is_revoked) && is_revoked) return Refuse(kLoginRevoked);
  if (handshake_ != nullptr && !handshake_->Sweep(now_us)) {
    return Refuse("its TLS handshake took too long");
  }
  if (!connection_->must_log_in()) return;
  const bool is_nodes_turn = handshake_ != nullptr
                                 ? handshake_->IsNodesTurn()
                                 : connection_->verifying() || memory_.is_waiting();
  if (timeouts_.LogsInSlowly(is_nodes_turn, now_us)) Refuse("it did not authenticate in time");
}

void Session::SweepReplies(int64_t now_us) {
  if (const size_t bytes = pipeline_.writing_bytes(); bytes > 0) {
    const bool is_in_the_way = IsInTheWay();
    const std::optional<std::string> why = timeouts_.TakesSlowly(stream_.fd(), bytes, now_us);
    if (why && is_in_the_way) return Refuse(*why + ", and there was no buffer space for others");
    if (why && timeouts_.IsIdle(now_us)) return Close(*why);
  }
  if (!pipeline_.is_behind_parked()) return;
  const RequestPipeline::Queued* queued = pipeline_.queued();
  const size_t unstarted = queued != nullptr ? queued->frame.size() + memory_.frame_bytes() : 0;
  if (pipeline_.bytes() + unstarted > kSmallReply && memory_.full()) {
    Refuse(
        "requests or replies waited behind a member that joins, and there was no buffer space for "
        "others");
  }
}

bool Session::IsInTheWay() {
  const AnswerBudget& records = group_.dispatcher().shared().fetch_bytes;
  return timeouts_.SeesNewShortage(records.LastShortageBy(connection_->address())) ||
         (memory_.full() && pipeline_.BudgetedBytes() > kSmallReply);
}

void Session::SweepRequests(int64_t now_us) {
  if (handshake_ != nullptr && handshake_->IsNodesTurn()) return;
  if (HasEnough() || MutedUs() > 0 || (HasFrame() && !memory_.is_waiting())) {
    return timeouts_.OnNotReading(now_us);
  }
  if (!cutter_.in_frame()) {
    const bool busy = pipeline_.writing_bytes() > 0 || pipeline_.size() > 0;
    if (!busy && timeouts_.IsIdle(now_us)) Close("idle");
  } else if (memory_.is_waiting()) {
    // Half requests wait for each other's room. One of them goes, and then another if it must.
    if (memory_.WaitedUs(now_us) > group_.options().stalled_us && memory_.stuck()) {
      Refuse("partial requests filled the buffer, so none of them could finish");
    }
  } else if (timeouts_.SendsSlowly(cutter_.frame_bytes(), now_us)) {
    Close("a request came too slowly");
  } else if (memory_.full() && timeouts_.HindersOthers(cutter_.frame_bytes(), now_us)) {
    Refuse("a request came slowly, or stopped, and there was no buffer space for others");
  }
}

// ---- TLS ----

asio::awaitable<void> Session::Negotiate() {
  using Outcome = TlsHandshake::Outcome;
  handshake_ =
      std::make_shared<TlsHandshake>(stream_.socket(), address_, connection_->listener(), group_);
  const Outcome outcome = co_await handshake_->Run();
  const std::shared_ptr<TlsHandshake> ended = std::exchange(handshake_, nullptr);
  if (closed_ || outcome == Outcome::kPlaintext) co_return;
  if (outcome == Outcome::kComplete) co_return OnHandshake(ended->stream());
  if (outcome == Outcome::kRefused) co_return Refuse(ended->reason());
  if (outcome == Outcome::kFailed) {
    group_.options().tls->LogRefusal("kafka", address_, ended->reason());
    group_.security().NoteFailedLogin(*connection_->caller(), ended->reason());
  }
  Close(ended->reason());
}

void Session::OnHandshake(const std::shared_ptr<TlsStream>& tls) {
  connection_->OnTls();
  if (const auto certificate = group_.options().tls->CertificateOf(tls->ssl())) {
    connection_->OnCertificate(certificate->subject, certificate->is_node,
                               certificate->former_subject);
  }
  stream_.StartTls(tls, cutter_);
  OnBytes(/*was_in_frame=*/false);  // the first request may have come with the handshake's end
}

// ---- reading ----

asio::awaitable<void> Session::ReadLoop() {
  if (connection_->listener().tls != TlsMode::kOff) co_await Negotiate();
  asio::ip::tcp::socket& socket = stream_.socket();
  while (!closed_ && !(draining_ && !HasFrame())) {
    if (const int64_t muted_us = MutedUs(); muted_us > 0) {
      // The clients at its address must not wait for a buffer that it will not fill for long.
      reservation_.Cancel();
      cutter_.ShrinkToFit();
      memory_.CountFrame(cutter_.held_bytes() > kReadAheadBytes ? cutter_.held_bytes() : 0);
      reader_wake_.expires_after(std::chrono::microseconds(std::min(muted_us, kMutedCheckUs)));
      co_await reader_wake_.async_wait(kAwait);
      reader_wake_.expires_at(asio::steady_timer::time_point::max());
      continue;
    }
    // A queued request has its room already.
    if (!QueuedMayStart() && MustPause()) {
      co_await reader_wake_.async_wait(kAwait);
      continue;
    }
    if (HasFrame()) {
      HandOn();
      co_await asio::post(socket.get_executor(), asio::use_awaitable);  // behind the replies
      continue;
    }
    if (cutter_.failure()) {  // EndWrite refuses it
      co_await reader_wake_.async_wait(kAwait);
      continue;
    }
    if (const std::optional<std::string>& why = stream_.tls_end()) co_return Close(*why);
    // No memory is held for a connection that says nothing: first it becomes readable.
    const auto [error] = co_await socket.async_wait(asio::ip::tcp::socket::wait_read, kAwait);
    if (error) Close("the connection failed: " + error.message());
    if (!closed_ && !draining_ && MutedUs() == 0 && !MustPause()) ReadAvailable();
  }
}

void Session::ReadAvailable() {
  for (int i = 0; i < kReadsInARow && !closed_; ++i) {
    // Without room the frame under way is finished and no other begun: a read that went on into the
    // next one would leave its connection in the middle of a frame for ever, never to pause.
    const bool was_in_frame = cutter_.in_frame();
    const ClientStream::ReadOutcome read = stream_.Read(cutter_, was_in_frame && memory_.full());
    if (read.failure) return Close(*read.failure);
    if (read.got_bytes) OnBytes(was_in_frame);
    if (closed_ || cutter_.failure() || stream_.tls_end()) return;
    // librdkafka before 2.10 leaves Nagle's algorithm on, and with TLS writes a request in pieces.
    // It sends the rest only once the first piece is acknowledged.
    const bool is_partial = cutter_.in_frame() || stream_.in_record();
    if (!read.may_have_more && is_partial) AcknowledgeNow(stream_.fd());
    if (!read.may_have_more || cutter_.has_whole() || MutedUs() > 0) return;
    if (MustPause()) return;
  }
}

void Session::OnBytes(bool was_in_frame) {
  timeouts_.OnRead(group_.NowUs(), /*begins_frame=*/!was_in_frame || cutter_.has_whole());
  HandOn();
  if (cutter_.failure()) return RefuseBadFrameInTurn();
  if (closed_ || RefusesBeforeLogin(cutter_.frame_bytes())) return;
  memory_.CountFrame(cutter_.held_bytes());
}

void Session::RefuseBadFrameInTurn() {
  const std::optional<std::string>& why = cutter_.failure();
  if (why && IsThrough() && pipeline_.writing_bytes() == 0) Refuse(*why);
}

bool Session::RefusesBeforeLogin(size_t frame_bytes) {
  if (!connection_->must_log_in() || frame_bytes <= connection_->max_login_frame_bytes())
    return false;
  if (connection_->max_login_frame_bytes() > kMaxLoginFrameBytes) {
    group_.security().NoteFailedLogin(*connection_->caller(), "the token is longer than 64 KiB");
  }
  Refuse("a client that has not authenticated sent a request of " + std::to_string(frame_bytes) +
         " bytes");
  return true;
}

/// The first one in any case: it may be large, and counts as memory only from here on.
void Session::HandOn() {
  for (int i = 0; i < kFramesInARow; ++i) {
    if (i > 0 && (HasEnough() || MutedUs() > 0 || memory_.full())) return;
    std::optional<Bytes> frame = TakeFrame();
    if (!frame) return;
    OnFrame(*std::move(frame));
  }
}

bool Session::MayStart(const Bytes& frame, Ordering ordering) const {
  return pipeline_.MayStart(ordering) &&
         (pipeline_.bytes() < kMaxBytesBeforeLongReply || !AsksForLongReply(frame));
}

bool Session::QueuedMayStart() const {
  const RequestPipeline::Queued* queued = pipeline_.queued();
  return queued != nullptr && !connection_->is_with_workers() && !reservation_.is_waiting() &&
         MayStart(queued->frame, queued->ordering);
}

std::optional<Bytes> Session::TakeFrame() {
  if (connection_->is_with_workers()) return std::nullopt;
  if (const RequestPipeline::Queued* queued = pipeline_.queued()) {
    if (!QueuedMayStart() || !ReserveReplyRoom(queued->frame)) return std::nullopt;
    Bytes frame = queued->frame;
    pipeline_.DropQueued();
    return frame;
  }
  std::optional<Bytes> frame = cutter_.Next();
  if (!frame || RefusesBeforeLogin(frame->size())) return std::nullopt;
  const Ordering ordering = OrderingOf(frame->view());
  if (MayStart(*frame, ordering) && ReserveReplyRoom(*frame)) return frame;
  BudgetShare share = memory_.Take(frame->size());
  pipeline_.Queue({*std::move(frame), ordering, std::move(share)});
  return std::nullopt;
}

bool Session::ReserveReplyRoom(const Bytes& frame) {
  if (connection_->must_log_in() || connection_->expects_raw_message()) return true;
  if (!AsksForLongReply(frame)) return true;
  return reservation_.TryReserve(
      [mailbox = group_.mailbox(), self = weak_from_this()](ReplyBudget::Share share) {
        mailbox->Post([self, share = std::move(share)]() mutable {
          const auto session = self.lock();
          if (session == nullptr) return;
          session->reservation_.OnGranted(std::move(share));
          session->reader_wake_.cancel();
        });
      });
}

void Session::OnFrame(Bytes frame) {
  const int64_t now_us = group_.NowUs();
  rejected_batches_.Forget(stream_.PassFrame(frame.size()), now_us);
  if (!stream_.has_tls() && connection_->listener().tls == TlsMode::kTransition) {
    group_.dispatcher().shared().meter.Plaintext();
  }
  const bool is_produce = frame.view().starts_with(kProduceKey);
  const uint64_t number =
      pipeline_.Start({.request = memory_.Take(frame.size()),
                       .ordering = OrderingOf(frame.view()),
                       .produce_since_us = is_produce ? std::optional(now_us) : std::nullopt,
                       .reply_room = reservation_.Take()});
  const bool was_served = connection_->was_served();
  pipeline_.SetNewestParks(group_.dispatcher().Dispatch(
      std::move(frame), gone_,
      [mailbox = group_.mailbox(), self = weak_from_this(), left = memory_.left_behind(),
       number](Reply reply) mutable {
        CountIn(left->budget, &reply);
        mailbox->RunOrPost([self = std::move(self), number, reply = std::move(reply)]() mutable {
          if (const auto session = self.lock()) session->OnReply(number, std::move(reply));
        });
      },
      connection_, order_));
  if (!was_served && connection_->was_served()) group_.Prove(stream_.fd());
  if (!connection_->is_with_workers()) OnStarted();
}

void Session::OnStarted() {
  pipeline_.ParkNewest();
  if (!pipeline_.newest_awaits_long_reply()) return;
  reservation_end_.expires_after(kLongestReservation);
  reservation_end_.async_wait([self = weak_from_this()](const error_code& cancelled) {
    const auto session = cancelled ? nullptr : self.lock();
    if (session == nullptr) return;
    session->pipeline_.ReleaseReplyRoom(session->connection_->is_with_workers());
  });
}

bool Session::HasEnough() const {
  if (pipeline_.queued() != nullptr || connection_->verifying() || connection_->is_with_workers()) {
    return true;
  }
  if (connection_->must_log_in()) return pipeline_.bytes() >= connection_->max_login_frame_bytes();
  return pipeline_.size() >= kMaxKafkaRequestsInFlight ||
         pipeline_.bytes() >= kMaxKafkaConnectionBytes;
}

bool Session::MustPause() {
  if (HasEnough() || memory_.is_waiting()) return true;
  // Whoever is in the middle of a frame may finish it, and what was read already is handed on.
  const bool has_begun = cutter_.in_frame() || cutter_.has_whole();
  const bool has_room =
      memory_.HasRoom(has_begun, [mailbox = group_.mailbox(), self = weak_from_this()] {
        mailbox->Post([self] {
          if (const auto session = self.lock()) session->OnRoom();
        });
      });
  if (!has_room) memory_.NoteWaitBegan(group_.NowUs());
  return !has_room;
}

void Session::OnRoom() {
  const int64_t now_us = group_.NowUs();
  timeouts_.OnReadingAgain(now_us, memory_.WaitedUs(now_us));
  memory_.EndWait();
  reader_wake_.cancel();
}

// ---- writing ----

void Session::OnReply(uint64_t number, Reply reply) {
  if (closed_) return;
  // A fetch that was waiting must not get records that were written after its login was revoked.
  if (reply.records.bytes() > 0 && connection_->IsRevoked()) reply = Reply{.close = kLoginRevoked};
  const bool may_write = pipeline_.OnReply(number, std::move(reply));
  const RequestPipeline::Queued* queued = pipeline_.queued();
  if (queued != nullptr && !MayStart(queued->frame, queued->ordering)) reservation_.Cancel();
  if (QueuedMayStart()) reader_wake_.cancel();
  if (may_write) writer_wake_.cancel();
}

asio::awaitable<void> Session::WriteLoop() {
  constexpr std::chrono::microseconds kLongestHold{RequestPipeline::kLongestHoldUs};
  while (!closed_) {
    const int64_t now_us = group_.NowUs();
    if (!pipeline_.BeginWrite(now_us)) {
      if (draining_ && IsThrough()) co_return Close("the node stops");
      writer_wake_.expires_at(pipeline_.holds_refusal()
                                  ? asio::steady_timer::clock_type::now() + kLongestHold
                                  : asio::steady_timer::time_point::max());
      co_await writer_wake_.async_wait(kAwait);
      continue;
    }
    if (pipeline_.writing_bytes() > 0) {
      timeouts_.OnWriteBegun(now_us);
      const error_code error = co_await stream_.Write(pipeline_.unwritten());
      if (error) Close("the connection failed: " + error.message());
    }
    EndWrite();
  }
}

void Session::EndWrite() {
  std::optional<uint64_t> arrived;
  for (RequestPipeline::Slot& slot : pipeline_.EndWrite()) {
    if (closed_ || !slot.reply) continue;
    if (ComesAgain(*slot.reply)) {
      if (!arrived) arrived = stream_.ArrivedBytes();
      rejected_batches_.Keep(std::move(slot.reply->places), *arrived, group_.NowUs());
    }
    const std::optional<std::string>& why = slot.reply->close;
    if (why) slot.reply->sends_on ? Close(*why) : Refuse(*why);
  }
  RefuseBadFrameInTurn();
  reader_wake_.cancel();  // there may be room again
}

}  // namespace jangada::server::kafka
