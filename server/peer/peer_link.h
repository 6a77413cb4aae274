// PeerLink: everything between this node and one peer. Keeps three streams dialed (one of each
// class), and tells the sink when the peer is reached, lost, gone or refuses us. A peer may be
// believed at several addresses: the control connection tries one after the other, the other
// connections follow it.
//
// Send, Flush and stub: any thread. Start, Stop, SetAddresses and everything private: the
// transport's executor.
#pragma once

#include <grpcpp/grpcpp.h>

#include <array>
#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "base/backoff.h"
#include "base/executor.h"
#include "server/cluster/cluster_metadata.h"
#include "server/peer/address_round.h"
#include "server/peer/outbox.h"
#include "server/peer/peer_context.h"
#include "server/peer/peer_stream.h"
#include "server/peer/transport_stats.h"

namespace jangada::server {

class PeerLink : public std::enable_shared_from_this<PeerLink> {
 public:
  /// REQUIRES: there is an address.
  PeerLink(PeerContext& context, NodeId peer, std::vector<Endpoint> addresses);

  void Start();
  /// No notices after this; `on_stopped` when the last stream has ended. Once.
  void Stop(Callback<> on_stopped);
  /// There is reason to believe that the peer is back: connections that wait to be dialed are
  /// dialed now.
  void Nudge();
  /// The peer may listen at these from now on. A stream to any other address is dialed anew.
  void SetAddresses(std::vector<Endpoint> addresses);

  void Send(ConnectionClass kind, Outgoing item);
  /// Writes what waits, on every connection that is free to.
  void Flush();

  /// See Transport.
  bool IsCongested() const {
    return state(ConnectionClass::kBulk).outbox.bytes() >= kCongestedBytes;
  }

  /// For a question to the peer. An error where the last dial failed, where we refuse the peer,
  /// and before its first reply to our hello, which may say that this node must not run.
  Result<std::shared_ptr<v1::Peer::Stub>> stub(
      ConnectionClass kind = ConnectionClass::kControl) const;

  /// Any thread.
  PeerTraffic traffic() const;

 private:
  static constexpr int64_t kFirstBackoffUs = 20'000;
  /// A peer that returns is connected within a second.
  static constexpr int64_t kLongestBackoffUs = 500'000;

  struct Connection {
    explicit Connection(ConnectionClass kind) : outbox(OutboxBytes(kind)) {}

    Outbox outbox;
    mutable std::mutex mutex;
    std::shared_ptr<PeerStream> stream;  // guarded by mutex; null between two dials

    // Executor only.
    uint64_t attempt = 0;  // tells the events of this dial from those of an earlier one
    Endpoint dialed;
    bool with_tls = false;
    bool connected = false;
    bool refused = false;         // by either side
    bool awaits_control = false;  // it is dialed again at the next Nudge, not by a timer
    int64_t connected_at_us = 0;
    Backoff backoff{kFirstBackoffUs, kLongestBackoffUs};  // before the next dial
    Executor::TimerId redial_timer = 0;                   // 0 unless waiting to dial
    Executor::TimerId handshake_timer = 0;
  };

  /// With TLS, if this node has it, unless `plaintext`.
  void Dial(ConnectionClass kind, bool plaintext = false);
  void OnReply(ConnectionClass kind, uint64_t attempt, const v1::PeerHelloReply& reply);
  void OnEnd(ConnectionClass kind, uint64_t attempt, const grpc::Status& status);
  void OnConnected(ConnectionClass kind);
  void OnLost(ConnectionClass kind, const grpc::Status& status);
  void OnDialFailed(ConnectionClass kind, const grpc::Status& status);
  void DialLater(ConnectionClass kind, int64_t delay_us);
  Status JudgeReply(const v1::PeerHelloReply& reply, const Endpoint& address);
  void NoteRefusal(const Error& reason, const Endpoint& address);
  void NoteDrop();
  void SetUnavailable(std::string why);
  void SetStream(ConnectionClass kind, std::shared_ptr<PeerStream> stream);
  std::shared_ptr<PeerStream> stream(ConnectionClass kind) const;

  Connection& state(ConnectionClass kind) const { return *connections_[static_cast<size_t>(kind)]; }
  std::string Where(const Endpoint& address) const;  // "node 3 at 10.0.0.3:6092"

  // Constant after construction.
  PeerContext& context_;
  const NodeId peer_;
  PeerContext::PeerCounters& counters_;
  std::array<std::unique_ptr<Connection>, kConnectionClassCount> connections_;

  std::atomic<bool> drop_notice_pending_ = false;

  mutable std::mutex stub_mutex_;
  std::array<std::shared_ptr<v1::Peer::Stub>, kConnectionClassCount> stubs_;  // none for bulk
  std::string unavailable_;  // not empty: why no question can be asked just now

  // Executor only.
  AddressRound addresses_;
  int live_streams_ = 0;
  bool stopped_ = false;
  bool first_dial_ = true;  // the peer has been neither reached nor refused nor missed
  bool reached_ = true;     // as far as the log has said
  std::string last_refusal_;
  Callback<> on_stopped_;
};

}  // namespace jangada::server
