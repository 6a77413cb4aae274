// Network: the loopback ports of a throwaway cluster, and the TCP relay between clients and nodes
// that can lose answers. The relay parses nothing: an answer is whatever a node sends after its
// client has sent something. It runs on a thread of its own; the methods are for one other thread.
#pragma once

#include <cstdint>
#include <memory>

#include "base/result.h"

namespace jangada::client::dev {

enum class Api : uint8_t { kGrpc, kKafka };

class Network {
 public:
  Network();
  ~Network();
  Network(const Network&) = delete;
  Network& operator=(const Network&) = delete;

  /// A free port at which a node can listen. The kernel gives it to nobody else, even while that
  /// node is down.
  Result<uint16_t> ReservePort();
  /// A free port whose connections are relayed to `node_port`.
  Result<uint16_t> RelayTo(uint16_t node_port, Api api);

  /// While this is on, requests pass, and their connections are reset in place of the answer.
  void SetCutting(bool on);
  /// The connections that have lost an answer so far.
  int64_t cuts(Api api) const;

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace jangada::client::dev
