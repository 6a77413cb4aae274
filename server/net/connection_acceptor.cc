#include "server/net/connection_acceptor.h"

#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/eventfd.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <iterator>
#include <utility>

#include "base/check.h"
#include "base/descriptors.h"
#include "base/log.h"
#include "base/thread_priority.h"
#include "server/net/connection_table.h"
#include "server/net/handshake_trouble.h"
#include "server/net/steady_time.h"

namespace jangada::server {
namespace {

/// Where no descriptor is left, so long between two looks whether there is one again.
constexpr int kNoDescriptorsMs = 100;
/// gRPC is behind while it has not read the bytes of so many begun handshakes.
constexpr int kUnreadHandshakes = 4;
/// A handshake counts among those for this share of its time. A client can make gRPC stop reading
/// its connection, and must not keep others out by that.
constexpr int64_t kUnreadPatienceDivisor = 4;

bool HasUnreadBytes(int fd) {
  int bytes = 0;
  return ioctl(fd, FIONREAD, &bytes) == 0 && bytes > 0;
}

}  // namespace

ConnectionAcceptor::~ConnectionAcceptor() { Stop(); }

Status ConnectionAcceptor::Open(const std::string& host, uint16_t port) {
  CHECK(listening_.sockets.empty());
  TRY_ASSIGN(listening_, ListenOn(host, port));
  return {};
}

void ConnectionAcceptor::Start(PlaintextHandler on_plaintext, TlsHandler on_tls) {
  CHECK(!listening_.sockets.empty() && !thread_.joinable());
  on_plaintext_ = std::move(on_plaintext);
  on_tls_ = std::move(on_tls);
  wake_fd_ = eventfd(0, EFD_CLOEXEC);
  CHECK_GE(wake_fd_, 0);
  thread_ = std::thread([this] { Run(); });
  pthread_setname_np(thread_.native_handle(), (options_.name + "-door").substr(0, 15).c_str());
}

void ConnectionAcceptor::Stop() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  if (thread_.joinable()) {
    const uint64_t one = 1;
    CHECK_EQ(write(wake_fd_, &one, sizeof one), static_cast<ssize_t>(sizeof one));
    thread_.join();
    close(std::exchange(wake_fd_, -1));
  }
  for (const int fd : std::exchange(listening_.sockets, {})) close(fd);
  const std::lock_guard lock(mutex_);
  while (!pending_.empty()) Forget(pending_.begin());
}

// ---- the API's thread ----

void ConnectionAcceptor::Run() {
  // gRPC's threads have several times as much to do for a handshake as this one. Where cores are
  // short it must get less of them, or handshakes queue up in front of Raft's messages.
  if (on_tls_) LowerPriorityOfThisThread();
  while (true) {
    int timeout_ms = -1;
    std::vector<pollfd> awaited = WhatToAwait(&timeout_ms);
    poll(awaited.data(), awaited.size(), timeout_ms);
    {
      const std::lock_guard lock(mutex_);
      if (stopping_) return;
    }
    // Outside the mutex: gRPC may tell at once that it admitted one.
    for (const Handover& next : LookAtSpeakers(awaited)) {
      if (next.hello.empty()) {
        on_plaintext_(next.fd);
      } else {
        on_tls_(next.fd, next.hello);
      }
    }
    for (size_t i = 0; i < listening_.sockets.size(); ++i) {
      if (awaited[1 + i].revents != 0) AcceptAll(listening_.sockets[i]);
    }
  }
}

std::vector<pollfd> ConnectionAcceptor::WhatToAwait(int* timeout_ms) {
  std::vector<pollfd> awaited{{wake_fd_, POLLIN, 0}};
  for (const int fd : listening_.sockets) awaited.push_back({fd, POLLIN, 0});
  const std::lock_guard lock(mutex_);
  const int64_t now_us = SteadyNowUs();
  CutLate(now_us);
  int64_t wake_us = now_us + options_.patience_us;
  for (PendingConnection& pending : pending_) {
    pending.polled = awaited.size();
    // Of one that is gRPC's only the end matters, which poll reports unasked.
    short events = pending.state == State::kHandedOver ? 0 : POLLIN;
    if (pending.state == State::kQueued) {
      events = POLLRDHUP;
      wake_us = std::min(wake_us, next_handshake_us_);
    } else {
      wake_us = std::min(wake_us, pending.since_us + options_.patience_us);
    }
    awaited.push_back({pending.fd, events, 0});
  }
  if (!pending_.empty()) {
    const int64_t left_us = std::max<int64_t>(0, wake_us - now_us);
    *timeout_ms = static_cast<int>((left_us + 999) / 1000);
  }
  return awaited;
}

void ConnectionAcceptor::AcceptAll(int socket) {
  // Not more at once than stay pending: those who came first have not been looked at yet.
  for (size_t taken = 0; taken < std::max<size_t>(options_.pending / 4, 1); ++taken) {
    const int fd = accept4(socket, nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK);
    if (fd >= 0) {
      SetOption(fd, IPPROTO_TCP, TCP_NODELAY, 1);
      DropVanished(fd);
      SetOption(fd, SOL_SOCKET, SO_RCVLOWAT, static_cast<int>(kTellingBytes));
      Remember(fd);
      continue;
    }
    if (errno == EINTR || errno == ECONNABORTED) continue;
    if (descriptors::AreUsedUp(errno)) AwaitDescriptors();
    return;  // or nobody waits any more
  }
}

/// The pending connections' are the first to go. The socket stays readable, so poll would not wait.
void ConnectionAcceptor::AwaitDescriptors() {
  {
    const std::lock_guard lock(mutex_);
    troubles::Note(descriptors::kNoneLeft);
    while (!pending_.empty()) Cut(pending_.begin(), "no file descriptor is left");
  }
  pollfd wake{wake_fd_, POLLIN, 0};
  poll(&wake, 1, kNoDescriptorsMs);
}

void ConnectionAcceptor::Remember(int fd) {
  const std::optional<FarEnd> end = FarEndOf(fd);
  ConnectionTable* const table = options_.table;
  if (!end || (table != nullptr && !table->Admit(fd, ConnectionTable::Port::kGrpc, *end))) {
    close(fd);  // it is gone already, or there is no room
    return;
  }
  const std::lock_guard lock(mutex_);
  if (const auto same = by_far_end_.find(*end); same != by_far_end_.end()) {
    Forget(same->second);  // an earlier connection of that port, closed long ago
  }
  const auto of_address = by_address_.find(end->first);
  if (of_address != by_address_.end() && of_address->second >= options_.pending_of_address) {
    CutOldestOf(end->first, "too many unauthenticated connections from its address");
  } else if (pending_.size() >= options_.pending) {
    const auto most =
        std::ranges::max_element(by_address_, {}, [](auto& one) { return one.second; });
    const std::string& oldest = pending_.front().far_end.first;
    CutOldestOf(std::string(most->second > by_address_.at(oldest) ? most->first : oldest),
                "too many unauthenticated connections");
  }
  pending_.push_back({.fd = fd, .far_end = *end, .since_us = SteadyNowUs()});
  by_far_end_[*end] = std::prev(pending_.end());
  ++by_address_[end->first];
}

// ---- first bytes ----

std::vector<ConnectionAcceptor::Handover> ConnectionAcceptor::LookAtSpeakers(
    const std::vector<pollfd>& awaited) {
  std::vector<Handover> handed_over;
  const std::lock_guard lock(mutex_);
  for (auto next = pending_.begin(); next != pending_.end();) {
    const auto pending = next++;
    if (pending->polled == 0 || awaited[pending->polled].revents == 0) continue;
    if (pending->state == State::kAnswered) {
      Drain(pending);
    } else if (pending->state == State::kHello) {
      ReadHello(pending);
    } else if (pending->state != State::kSilent) {
      handshakes_->OnClosed(pending->far_end);
      Forget(pending);
    } else if (Handover ready = LookAt(pending); ready.fd >= 0) {
      handed_over.push_back(std::move(ready));
    }
  }
  BeginHandshakes(handed_over);
  return handed_over;
}

ConnectionAcceptor::Handover ConnectionAcceptor::LookAt(PendingConnections::iterator pending) {
  char first[kTellingBytes];
  const ssize_t got = recv(pending->fd, first, sizeof first, MSG_PEEK | MSG_DONTWAIT);
  if (got < 0 && (errno == EAGAIN || errno == EINTR)) return {};
  if (got <= 0) {
    Forget(pending);  // it left without a word, as probes of a port do
    return {};
  }
  const Spoken spoken = WhatIsSpoken({first, static_cast<size_t>(got)});
  if (spoken == Spoken::kHttp2 && on_plaintext_) return HandOver(pending);
  if (spoken == Spoken::kTls && on_tls_) {
    SetOption(pending->fd, SOL_SOCKET, SO_RCVLOWAT, 1);
    pending->state = State::kHello;
    ReadHello(pending);
    return {};
  }
  Answer(pending, spoken);
  return {};
}

void ConnectionAcceptor::ReadHello(PendingConnections::iterator pending) {
  char bytes[4 << 10];
  while (const size_t missing = MissingOfTlsRecord(pending->hello)) {
    const ssize_t got = recv(pending->fd, bytes, std::min(missing, sizeof bytes), MSG_DONTWAIT);
    if (got <= 0) {
      if (got == 0 || (errno != EAGAIN && errno != EINTR)) Forget(pending);
      return;
    }
    pending->hello.append(bytes, static_cast<size_t>(got));
  }
  pending->state = State::kQueued;
}

/// The address with the fewest pending connections goes first, so that one address cannot starve
/// the others; then the newest connection, whose client is the least likely to have given up.
void ConnectionAcceptor::BeginHandshakes(std::vector<Handover>& handed_over) {
  const int64_t now_us = SteadyNowUs();
  const int64_t interval_us = options_.handshake_interval_us;
  next_handshake_us_ =
      std::max(next_handshake_us_, now_us - (options_.handshake_burst - 1) * interval_us);
  for (; next_handshake_us_ <= now_us; next_handshake_us_ += interval_us) {
    auto next = pending_.end();
    for (auto one = pending_.begin(); one != pending_.end(); ++one) {
      if (one->state != State::kQueued) continue;
      if (next == pending_.end() ||
          by_address_.at(one->far_end.first) <= by_address_.at(next->far_end.first)) {
        next = one;
      }
    }
    if (next == pending_.end()) return;
    if (IsGrpcBehind(now_us)) {
      next_handshake_us_ = now_us + interval_us;
      return;
    }
    next->since_us = now_us;  // the wait for its turn was not the client's time
    pending_.splice(pending_.end(), pending_, next);
    handshakes_->Begin(next->far_end, std::chrono::microseconds(options_.patience_us));
    handed_over.push_back(HandOver(next));
  }
}

/// gRPC's own threads sign a handshake whose client had to repeat its hello with another key, and
/// in later versions all. If more were begun than they finish, all would run out of time.
bool ConnectionAcceptor::IsGrpcBehind(int64_t now_us) const {
  const int64_t oldest_us = now_us - (options_.patience_us / kUnreadPatienceDivisor);
  const auto waits_for_grpc = [oldest_us](const PendingConnection& one) {
    return one.state == State::kHandedOver && one.since_us > oldest_us && HasUnreadBytes(one.fd);
  };
  return std::ranges::count_if(pending_, waits_for_grpc) >= kUnreadHandshakes;
}

ConnectionAcceptor::Handover ConnectionAcceptor::HandOver(PendingConnections::iterator pending) {
  const int fd = pending->fd;
  std::string hello = std::exchange(pending->hello, {});
  SetOption(fd, SOL_SOCKET, SO_RCVLOWAT, 1);
  pending->fd = options_.waits_for_admission || !hello.empty() ? fcntl(fd, F_DUPFD_CLOEXEC, 0) : -1;
  if (pending->fd >= 0) {
    pending->state = State::kHandedOver;
  } else {
    Forget(pending);
  }
  return {fd, std::move(hello)};
}

void ConnectionAcceptor::Answer(PendingConnections::iterator pending, Spoken spoken) {
  const std::string why =
      spoken == Spoken::kHttp2 ? "it uses no TLS, which this port requires" : LooksLike(spoken);
  if (const uint64_t times = notices_.Note(why, SteadyNowUs())) {
    log::Warn("connection to the {} port refused from={} times={} reason=\"{}; {}\"", options_.name,
              pending->far_end.first, times, why, options_.answer);
  }
  // A fresh socket has room for a sentence; to somebody whose socket has none it is lost.
  const std::string answer = AnswerTo(spoken, options_.answer);
  if (!answer.empty()) send(pending->fd, answer.data(), answer.size(), MSG_NOSIGNAL);
  shutdown(pending->fd, SHUT_WR);
  SetOption(pending->fd, SOL_SOCKET, SO_RCVLOWAT, 1);
  pending->state = State::kAnswered;
  Drain(pending);
}

/// To close a socket of which not everything was read is a reset, which may overtake the sentence.
void ConnectionAcceptor::Drain(PendingConnections::iterator pending) {
  constexpr int kAtOnce = 16;  // the others wait
  char bytes[16 << 10];
  for (int i = 0; i < kAtOnce; ++i) {
    const ssize_t got = recv(pending->fd, bytes, sizeof bytes, MSG_DONTWAIT);
    if (got > 0) continue;
    if (got < 0 && (errno == EAGAIN || errno == EINTR)) return;
    return Forget(pending);
  }
}

// ---- pending connections ----

void ConnectionAcceptor::Cut(PendingConnections::iterator pending, const char* why) {
  if (pending->state != State::kAnswered) {
    if (const uint64_t times = notices_.Note(why, SteadyNowUs())) {
      log::Warn("connection to the {} port cut from={} times={} reason=\"{}\"", options_.name,
                pending->far_end.first, times, why);
    }
  }
  shutdown(pending->fd, SHUT_RDWR);  // gRPC's descriptor of it reads its end
  handshakes_->OnClosed(pending->far_end);
  Forget(pending);
}

/// Begun handshakes have cost a signature, so they are spared. But only while they are the lesser
/// part, or clients that stall in them would leave a newcomer no time to say hello.
void ConnectionAcceptor::CutOldestOf(const std::string& address, const char* why) {
  const auto is_begun = [&address](const PendingConnection& one) {
    return one.far_end.first == address && one.state == State::kHandedOver;
  };
  const auto begun = static_cast<size_t>(std::ranges::count_if(pending_, is_begun));
  const bool spares_begun = 2 * begun <= by_address_.at(address);
  const auto victim = std::ranges::find_if(pending_, [&](const PendingConnection& one) {
    return one.far_end.first == address && is_begun(one) != spares_begun;
  });
  if (victim->state == State::kQueued) NoteHandshakeWaits(options_.name, address);
  Cut(victim, why);
}

void ConnectionAcceptor::Forget(PendingConnections::iterator pending) {
  if (pending->fd >= 0) close(pending->fd);
  by_far_end_.erase(pending->far_end);
  const auto count = by_address_.find(pending->far_end.first);
  if (--count->second == 0) by_address_.erase(count);
  pending_.erase(pending);
}

void ConnectionAcceptor::CutLate(int64_t now_us) {
  const auto queued = std::ranges::find(pending_, State::kQueued, &PendingConnection::state);
  if (queued != pending_.end() && now_us - queued->since_us > kLongHandshakeWaitUs) {
    NoteHandshakeWaits(options_.name, queued->far_end.first);
  }
  for (auto next = pending_.begin();
       next != pending_.end() && now_us - next->since_us >= options_.patience_us;) {
    const auto late = next++;
    if (late->state == State::kQueued) continue;  // it waits for the node
    if (late->state == State::kHandedOver && !options_.waits_for_admission) {
      Forget(late);  // it may be idle after a good handshake; its handler knows
    } else {
      Cut(late, "it did not identify itself in time");
    }
  }
}

void ConnectionAcceptor::OnAdmitted(const std::string& peer) {
  const std::optional<FarEnd> end = ParseFarEnd(peer);
  if (!end) return;
  handshakes_->OnAdmitted(*end);
  const std::lock_guard lock(mutex_);
  const auto known = by_far_end_.find(*end);
  if (known == by_far_end_.end() || known->second->state != State::kHandedOver) return;
  next_handshake_us_ -= options_.handshake_interval_us;
  Forget(known->second);
}

size_t ConnectionAcceptor::pending() const {
  const std::lock_guard lock(mutex_);
  return pending_.size();
}

}  // namespace jangada::server
