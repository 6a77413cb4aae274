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

  /// A port at which a node can listen: `wanted`, or a free one for 0. The kernel picks it for
  /// nobody else, even while that node is down.
  Result<uint16_t> ReservePort(uint16_t wanted = 0);
  /// Such a port, whose connections are relayed to `node_port`.
  Result<uint16_t> RelayTo(uint16_t node_port, Api api, uint16_t wanted = 0);

  /// While this is on, requests pass, and their connections are reset in place of the answer.
  void SetCutting(bool on);
  /// The connections that have lost an answer so far.
  int64_t cuts(Api api) const;

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace jangada::client::dev
