#include "server/kafka/net/session.h"

#include <linux/sockios.h>
#include <sys/ioctl.h>

#include <algorithm>
#include <array>
#include <boost/asio/as_tuple.hpp>
#include <boost/asio/buffer.hpp>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <chrono>
#include <limits>
#include <span>
#include <utility>

#include "base/log.h"
#include "server/kafka/apis.h"
#include "server/kafka/net/await.h"
#include "server/kafka/net/session_group.h"
#include "server/kafka/net/tls_stream.h"
#include "server/net/sockets.h"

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
/// A muted connection looks so often whether the quotas have changed.
constexpr int64_t kMutedCheckUs = 1'000'000;

int64_t TimeFor(size_t bytes, int64_t bytes_per_second) {
  return static_cast<int64_t>(bytes) * 1'000'000 / bytes_per_second;
}

size_t FrameBytes(const Reply& reply) {
  size_t total = 0;
  for (const Bytes& piece : reply.frame) total += piece.size();
  return total;
}

/// At once, not when it is written: many may come in one moment.
void CountIn(const std::shared_ptr<MemoryBudget>& budget, Reply* reply) {
  const size_t bytes = FrameBytes(*reply);
  if (bytes <= kSmallReply || reply->records.bytes() > 0) return;
  budget->Take(bytes);
  reply->budget = budget;
  reply->held = BudgetShare(*budget, bytes);
}

/// That the kernel still holds for the peer.
int UnsentBytes(asio::ip::tcp::socket& socket) {
  int bytes = 0;
  return ioctl(socket.native_handle(), SIOCOUTQ, &bytes) == 0 ? bytes : 0;
}

}  // namespace

size_t Session::Slot::bytes() const { return request.bytes() + (reply ? FrameBytes(*reply) : 0); }

Session::Session(asio::ip::tcp::socket socket, std::string address,
                 std::shared_ptr<MemoryBudget> request_bytes,
                 std::shared_ptr<const ListenerPolicy> listener, SessionGroup& group)
    : address_(std::move(address)),
      request_bytes_(std::move(request_bytes)),
      group_(group),
      connection_(std::make_shared<Connection>(
          group.dispatcher().shared(), std::move(listener), address_,
          [mailbox = group.mailbox()](Callback<> task) { mailbox->Post(std::move(task)); })),
      accepted_us_(group.NowUs()),
      socket_(std::move(socket)),
      reader_wake_(socket_.get_executor(), asio::steady_timer::time_point::max()),
      writer_wake_(socket_.get_executor(), asio::steady_timer::time_point::max()),
      cutter_(group.options().max_request_bytes),
      active_us_(group.NowUs()),
      dead_peer_detector_(group.options().vanished_ms) {}

void Session::Start() {
  error_code ignored;
  socket_.non_blocking(true, ignored);
  socket_.set_option(asio::ip::tcp::no_delay(true), ignored);
  AskWhoIsSilent(socket_.native_handle());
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
  asio::co_spawn(socket_.get_executor(), ReadLoop(), on_end);
  asio::co_spawn(socket_.get_executor(), WriteLoop(), on_end);
}

void Session::OnLoopEnd() {
  if (--running_loops_ == 0) group_.OnEnded(*this);
}

void Session::Refuse(const std::string& why) {
  if (!closed_) group_.LogRefused(address_, why);
  Close(why);
}

void Session::Close(const std::string& why) {
  if (std::exchange(closed_, true)) return;
  log::Debug("closed kafka connection address={} reason=\"{}\"", address_, why);
  gone_->Cancel();
  connection_->OnClosed();
  SendCloseNotify();
  error_code ignored;
  socket_.close(ignored);
  reader_wake_.cancel();
  writer_wake_.cancel();
  for (Slot& slot : slots_) {
    if (slot.produce_since_us && !slot.reply)
      left_behind_->shares.push_back(std::move(slot.request));
  }
  slots_.clear();
  queued_.reset();
  frame_share_ = {};
}

void Session::Drain() {
  draining_ = true;
  if (IsThrough() && writing_bytes_ == 0) return Close("the node stops");
  reader_wake_.cancel();
  error_code ignored;
  socket_.shutdown(asio::ip::tcp::socket::shutdown_receive, ignored);
}

void Session::Sweep(int64_t now_us) {
  if (dead_peer_detector_.HasVanished(socket_.native_handle(), now_us)) {
    ForgetUnsent(socket_.native_handle());
    return Close("the peer has vanished");
  }
  // Only at the second sweep, so that a user who changes its own password gets the answer.
  const bool is_revoked = connection_->IsRevoked();
  if (std::exchange(was_revoked_, is_revoked) && is_revoked) return Refuse(kLoginRevoked);
  if (const auto why = TakesSlowly(now_us)) return Close(*why);
  if (const auto why = LogsInSlowly(now_us)) return Refuse(*why);
  if (HoldsBack() && request_bytes_->full()) {
    return Refuse(
        "requests or replies waited behind a member that joins, and there was no buffer space for "
        "others");
  }
  if (HasEnough() || MutedUs() > 0 || (HasFrame() && !waiting_for_room_)) {
    frame_since_us_ = still_since_us_ = now_us;  // nothing of it is read: it is not to blame
    return;
  }
  if (cutter_.in_frame() && waiting_for_room_) {
    // Half requests wait for each other's room. One of them goes, and then another if it must.
    if (now_us - waiting_since_us_ > group_.options().stalled_us && request_bytes_->stuck()) {
      Refuse("partial requests filled the buffer, so none of them could finish");
    }
    return;
  }
  if (cutter_.in_frame()) {
    if (const auto why = SendsSlowly(now_us)) return Close(*why);
    if (request_bytes_->full() && Hinders(now_us)) {
      Refuse("a request came slowly, or stopped, and there was no buffer space for others");
    }
    return;
  }
  const bool busy = writing_bytes_ > 0 || !slots_.empty();
  if (!busy && now_us - active_us_ > group_.options().idle_timeout_us) Close("idle");
}

/// What was written may lie in the kernel, megabytes of it: the peer has taken what left there.
std::optional<std::string> Session::TakesSlowly(int64_t now_us) {
  if (writing_bytes_ == 0) return std::nullopt;
  const int unsent = UnsentBytes(socket_);
  if (std::exchange(unsent_bytes_, unsent) != unsent) taken_us_ = now_us;
  const ListenerOptions& options = group_.options();
  if (now_us - taken_us_ > options.slow_peer_us) return "the peer takes no replies";
  const int64_t allowed_us =
      options.slow_peer_us + TimeFor(writing_bytes_, options.slowest_bytes_per_second);
  if (now_us - write_since_us_ > allowed_us) return "the peer takes replies too slowly";
  return std::nullopt;
}

std::optional<std::string> Session::SendsSlowly(int64_t now_us) const {
  const ListenerOptions& options = group_.options();
  const int64_t allowed_us =
      options.slow_peer_us + TimeFor(cutter_.frame_bytes(), options.slowest_bytes_per_second);
  if (now_us - frame_since_us_ > allowed_us) return "a request came too slowly";
  return std::nullopt;
}

std::optional<std::string> Session::LogsInSlowly(int64_t now_us) const {
  const ListenerOptions& options = group_.options();
  if (handshake_since_us_ && now_us - *handshake_since_us_ > options.handshake_timeout_us) {
    return "its TLS handshake took too long";
  }
  if (connection_->must_log_in() && !connection_->verifying() &&
      now_us - accepted_us_ > options.login_timeout_us) {
    return "it did not authenticate in time";
  }
  return std::nullopt;
}

/// Whether its half request may not stay where others wait for room.
bool Session::Hinders(int64_t now_us) const {
  const int64_t stalled_us = group_.options().stalled_us;
  return now_us - still_since_us_ > stalled_us ||
         now_us - frame_since_us_ >
             stalled_us + TimeFor(cutter_.frame_bytes(), kKafkaHurriedBytesPerSecond);
}

std::optional<int64_t> Session::OldestProduceUs() const {
  for (const Slot& slot : slots_) {
    if (slot.produce_since_us && !slot.reply) return slot.produce_since_us;
  }
  return std::nullopt;
}

bool Session::HoldsBack() const {
  if (slots_.empty() || slots_.front().reply) return false;
  const size_t unstarted = queued_ ? queued_->frame.size() + frame_share_.bytes() : 0;
  return slots_.front().parked && bytes_ + unstarted > kSmallReply;
}

// ---- reading ----

asio::awaitable<void> Session::ReadLoop() {
  if (connection_->listener().tls != TlsMode::kOff) co_await Negotiate();
  while (!closed_ && !(draining_ && !HasFrame())) {
    if (const int64_t muted_us = MutedUs(); muted_us > 0) {
      // The clients at its address must not wait for a buffer that it will not fill for long.
      cutter_.ShrinkToFit();
      CountFrame(cutter_.held_bytes() > kReadAheadBytes ? cutter_.held_bytes() : 0);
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
      co_await asio::post(socket_.get_executor(), asio::use_awaitable);  // behind the replies
      continue;
    }
    if (tls_end_) co_return Close(*tls_end_);
    // No memory is held for a connection that says nothing: first it becomes readable.
    const auto [error] = co_await socket_.async_wait(asio::ip::tcp::socket::wait_read, kAwait);
    if (error) Close("the connection failed: " + error.message());
    if (!closed_ && !draining_ && MutedUs() == 0 && !MustPause()) ReadAvailable();
  }
}

void Session::ReadAvailable() {
  for (int i = 0; i < kReadsInARow && !closed_; ++i) {
    // Without room the frame under way is finished and no other begun: a read that went on into the
    // next one would leave its connection in the middle of a frame for ever, never to pause.
    const bool full = cutter_.in_frame() && request_bytes_->full();
    const bool more = tls_ != nullptr ? ReadRecords(full) : ReadPlaintext(full);
    if (closed_ || tls_end_) return;
    // librdkafka before 2.10 leaves Nagle's algorithm on, and with TLS writes a request in pieces.
    // It sends the rest only once the first piece is acknowledged.
    const bool is_partial = cutter_.in_frame() || (tls_ != nullptr && tls_->in_record());
    if (!more && is_partial) AcknowledgeNow(socket_.native_handle());
    if (!more || cutter_.has_whole() || MutedUs() > 0) return;
    if (MustPause()) return;
  }
}

bool Session::ReadPlaintext(bool full) {
  const size_t most = full ? cutter_.missing() : std::numeric_limits<size_t>::max();
  const std::span<char> space = cutter_.Space();
  const size_t room = std::min(space.size(), most);
  const size_t ahead = std::min(most - room, cutter_.read_ahead());
  const std::array<asio::mutable_buffer, 2> buffers = {asio::buffer(space.data(), room),
                                                       asio::buffer(group_.scratch(), ahead)};
  error_code error;
  const size_t bytes = socket_.read_some(buffers, error);
  if (error) return OnReadError(error);
  BeforeBytes(bytes);
  const size_t straight = std::min(bytes, room);  // these lie in the frame under way already
  if (straight > 0) cutter_.OnFilled(straight);
  cutter_.Append({group_.scratch().data(), bytes - straight});
  AfterBytes();
  return bytes == asio::buffer_size(buffers);
}

bool Session::OnReadError(const error_code& error) {
  if (error == asio::error::eof) {
    Close("the peer ended it");
  } else if (error != asio::error::would_block) {
    Close("the connection failed: " + error.message());
  }
  return false;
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

void Session::BeforeBytes(size_t bytes) {
  active_us_ = still_since_us_ = group_.NowUs();
  arrived_ += bytes;
  if (!cutter_.in_frame()) frame_since_us_ = active_us_;
}

void Session::AfterBytes() {
  if (cutter_.has_whole()) frame_since_us_ = active_us_;
  HandOn();
  if (cutter_.failure()) return Refuse(*cutter_.failure());
  if (closed_ || RefusesBeforeLogin(cutter_.frame_bytes())) return;
  CountFrame(cutter_.held_bytes());
}

void Session::CountFrame(size_t bytes) {
  if (bytes == frame_share_.bytes()) return;
  frame_share_ = {};
  request_bytes_->Take(bytes);
  frame_share_ = BudgetShare(*request_bytes_, bytes);
}

/// The first one in any case: it may be large, and counts as memory only from here on.
void Session::HandOn() {
  for (int i = 0; i < kFramesInARow; ++i) {
    if (i > 0 && (HasEnough() || MutedUs() > 0 || request_bytes_->full())) return;
    std::optional<Bytes> frame = TakeFrame();
    if (!frame) return;
    OnFrame(*std::move(frame));
  }
}

std::optional<Bytes> Session::TakeFrame() {
  if (connection_->is_with_workers()) return std::nullopt;
  if (queued_) {
    if (!QueuedMayStart()) return std::nullopt;
    Bytes frame = std::move(queued_->frame);
    queued_.reset();
    return frame;
  }
  std::optional<Bytes> frame = cutter_.Next();
  if (!frame || RefusesBeforeLogin(frame->size())) return std::nullopt;
  const Ordering ordering = OrderingOf(frame->view());
  if (request_order_.MayStart(ordering)) return frame;
  const size_t bytes = frame->size();
  request_bytes_->Take(bytes);
  queued_ = Queued{*std::move(frame), ordering, BudgetShare(*request_bytes_, bytes)};
  return std::nullopt;
}

void Session::OnFrame(Bytes frame) {
  rejected_batches_.Forget(handed_on_, group_.NowUs());
  handed_on_ += frame.size() + sizeof(int32_t);  // its length stands before it
  if (tls_ == nullptr && connection_->listener().tls == TlsMode::kTransition) {
    group_.dispatcher().shared().meter.Plaintext();
  }
  const uint64_t slot = first_slot_ + slots_.size();
  request_bytes_->Take(frame.size());
  const Ordering ordering = OrderingOf(frame.view());
  slots_.push_back({.request = BudgetShare(*request_bytes_, frame.size()), .ordering = ordering});
  request_order_.OnStarted(ordering);
  if (frame.view().starts_with(kProduceKey)) slots_.back().produce_since_us = group_.NowUs();
  bytes_ += frame.size();
  const bool was_served = connection_->was_served();
  newest_parks_ = group_.dispatcher().Dispatch(
      std::move(frame), gone_,
      [mailbox = group_.mailbox(), self = weak_from_this(), left = left_behind_,
       slot](Reply reply) mutable {
        CountIn(left->budget, &reply);
        mailbox->RunOrPost([self = std::move(self), slot, reply = std::move(reply)]() mutable {
          if (const auto session = self.lock()) session->OnReply(slot, std::move(reply));
        });
      },
      connection_, order_);
  if (!was_served && connection_->was_served()) group_.Prove(socket_.native_handle());
  if (!connection_->is_with_workers()) OnStarted();
}

void Session::OnStarted() {
  if (!newest_parks_ || slots_.empty() || slots_.back().reply) return;
  Slot& waiting = slots_.back();
  // A large request that is parked must not keep those of other connections from being read.
  bytes_ -= waiting.bytes();
  waiting.request = {};
  waiting.parked = true;
}

bool Session::HasEnough() const {
  if (queued_ || connection_->verifying() || connection_->is_with_workers()) return true;
  if (connection_->must_log_in()) return bytes_ >= connection_->max_login_frame_bytes();
  return slots_.size() >= kMaxKafkaRequestsInFlight || bytes_ >= kMaxKafkaConnectionBytes;
}

bool Session::MustPause() {
  if (HasEnough()) return true;
  if (waiting_for_room_) return true;
  // Whoever is in the middle of a frame may finish it, and what was read already is handed on.
  const bool has_begun = cutter_.in_frame() || cutter_.has_whole();
  waiting_for_room_ =
      !request_bytes_->HasRoom(has_begun, [mailbox = group_.mailbox(), self = weak_from_this()] {
        mailbox->Post([self] {
          if (const auto session = self.lock()) session->OnRoom();
        });
      });
  if (waiting_for_room_) waiting_since_us_ = group_.NowUs();
  return waiting_for_room_;
}

/// The time in which it was not read is not its own.
void Session::OnRoom() {
  waiting_for_room_ = false;
  still_since_us_ = group_.NowUs();
  frame_since_us_ += still_since_us_ - waiting_since_us_;
  reader_wake_.cancel();
}

}  // namespace jangada::server::kafka
