// ConnectionAcceptor: the listening end of a gRPC port. gRPC bounds neither the number of
// connections nor how long one may stay silent, and to somebody who speaks something else it says
// nothing that he understands. So the API accepts connections itself and looks at their first
// bytes: those that begin as HTTP/2 or TLS does are handed on to gRPC, if the port takes that, and
// the others get one sentence. A connection is pending until it was handed on or, with TLS and
// where the API waits for more, admitted. Pending connections are bounded, in all and by address,
// and in time; where there is no room the oldest one of the address with the most is cut, so that
// whoever opens connections and says nothing keeps nobody out.
//
// Its own thread accepts, looks and cuts. Open, Start, Stop: whoever owns the API, in that order;
// OnAdmitted: any thread.
#pragma once

#include <poll.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "base/log_rate_limiter.h"
#include "base/result.h"
#include "server/net/first_bytes.h"
#include "server/net/open_handshakes.h"
#include "server/net/sockets.h"

namespace jangada::server {

class ConnectionTable;

class ConnectionAcceptor {
 public:
  struct Options {
    std::string name;    // of the port, for the log: "peer"
    std::string answer;  // one sentence for whoever speaks something else
    /// A connection that was handed over stays pending until OnAdmitted.
    bool waits_for_admission = false;
    size_t pending = 1024;
    size_t pending_of_address = 1024;
    int64_t patience_us = 10'000'000;
    /// A TLS handshake takes milliseconds, on one thread, whose line would be filled by one address
    /// or by clients that have given up. So after a burst one begins for each connection that is
    /// admitted, and one each interval, but none while gRPC is behind with those that were begun.
    int64_t handshake_burst = 16;
    int64_t handshake_interval_us = 10'000;
    /// Where connections count beyond their handshake; null: nowhere. Outlives the acceptor.
    ConnectionTable* table = nullptr;
  };

  explicit ConnectionAcceptor(Options options) : options_(std::move(options)) {}
  ~ConnectionAcceptor();  // Stop()
  ConnectionAcceptor(const ConnectionAcceptor&) = delete;
  ConnectionAcceptor& operator=(const ConnectionAcceptor&) = delete;

  /// Listens on every address of the host's name that this machine has (port 0: any free one).
  /// The error is the reason alone (sockets.h).
  Status Open(const std::string& host, uint16_t port);
  uint16_t port() const { return listening_.port; }

  const Options& options() const { return options_; }

  /// Owns the descriptor, of which nothing was read.
  using PlaintextHandler = std::function<void(int fd)>;
  /// Owns the descriptor, of which `hello`, the first record, was read. It ends a handshake that
  /// takes longer than the patience.
  using TlsHandler = std::function<void(int fd, const std::string& hello)>;

  /// From now on each new connection goes to its handler; without one it is refused.
  void Start(PlaintextHandler on_plaintext, TlsHandler on_tls = nullptr);
  /// No connection is accepted or handed over after this; those that were stay. Idempotent.
  void Stop();

  /// The connection whose far end gRPC calls `peer` ("ipv4:127.0.0.1:4711") is pending.
  void OnAdmitted(const std::string& peer);

  size_t pending() const;
  const std::shared_ptr<OpenHandshakes>& handshakes() const { return handshakes_; }

 private:
  enum class State : uint8_t {
    kSilent,      // we wait for its first bytes
    kHello,       // we wait for the rest of its first TLS record
    kQueued,      // its handshake waits for its turn
    kHandedOver,  // it is gRPC's, and not admitted yet
    kAnswered,    // it has its sentence; we wait until it leaves
  };
  struct PendingConnection {
    int fd = -1;  // the connection's own; of one handed over a second one, to cut it with
    State state = State::kSilent;
    FarEnd far_end;
    int64_t since_us = 0;
    size_t polled = 0;       // its place in what the thread waits for; 0: none
    std::string hello = {};  // what has come of its first TLS record
  };
  struct Handover {
    int fd = -1;             // -1: there is nothing to hand over
    std::string hello = {};  // empty: plaintext
  };
  using PendingConnections = std::list<PendingConnection>;  // oldest first

  void Run();
  /// What there is to wait for; fills in `polled`. Takes `timeout_ms` until the next one's time is
  /// over; -1: there is none.
  std::vector<pollfd> WhatToAwait(int* timeout_ms);
  void AcceptAll(int socket);
  void AwaitDescriptors();
  void Remember(int fd);
  /// Descriptors to hand over, of those pending connections that have spoken.
  std::vector<Handover> LookAtSpeakers(const std::vector<pollfd>& awaited);

  // REQUIRES: mutex_ held.
  // After these three the connection may be gone.
  Handover LookAt(PendingConnections::iterator pending);
  void ReadHello(PendingConnections::iterator pending);
  Handover HandOver(PendingConnections::iterator pending);
  void BeginHandshakes(std::vector<Handover>& handed_over);
  bool IsGrpcBehind(int64_t now_us) const;
  void Answer(PendingConnections::iterator pending, Spoken spoken);
  void Drain(PendingConnections::iterator pending);
  void Cut(PendingConnections::iterator pending, const char* why);
  void Forget(PendingConnections::iterator pending);
  void CutOldestOf(const std::string& address, const char* why);
  void CutLate(int64_t now_us);

  const Options options_;
  const std::shared_ptr<OpenHandshakes> handshakes_ = std::make_shared<OpenHandshakes>();
  // Constant after Open (after Start: wake_fd_, the handlers).
  Listening listening_;
  int wake_fd_ = -1;
  PlaintextHandler on_plaintext_;
  TlsHandler on_tls_;
  std::thread thread_;
  LogRateLimiter notices_;

  // Added, and changed in state, by the API's thread alone; those handed over are forgotten by
  // any.
  mutable std::mutex mutex_;
  PendingConnections pending_;
  std::map<FarEnd, PendingConnections::iterator> by_far_end_;
  std::map<std::string, size_t> by_address_;
  int64_t next_handshake_us_ = 0;  // in the past by as many intervals as may begin at once
  bool stopping_ = false;
};

}  // namespace jangada::server
