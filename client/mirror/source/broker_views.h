// What the brokers of a mirror's source say about their cluster, and which of it is believed. A
// broker that is cut off from the others still answers, and still names itself as a leader. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "base/host_port.h"
#include "base/uuid.h"
#include "client/mirror/name_pattern.h"
#include "server/kafka/protocol/messages/03_metadata.h"

namespace jangada::client::mirror {

struct SourceLeader {
  int32_t broker = -1;  // -1: there is none
  int32_t epoch = -1;
  friend bool operator==(const SourceLeader&, const SourceLeader&) = default;
};

struct SourceTopic {
  Uuid id;  // zero before Kafka 2.8
  std::vector<SourceLeader> partitions;
};

struct SourceCluster {
  std::string id;
  std::map<int32_t, HostPort> brokers;
  std::map<std::string, SourceTopic> topics;  // without the cluster's own

  bool Has(const std::string& topic, const Uuid& topic_id) const {
    const auto found = topics.find(topic);
    return found != topics.end() && found->second.id == topic_id;
  }
  /// None where the cluster lacks the partition, or has another topic of that name.
  SourceLeader LeaderOf(const std::string& topic, const Uuid& topic_id, int32_t partition) const;
  bool Lists(const HostPort& address) const;
};

/// "host:port"
std::string AddressText(const HostPort& address);

/// One broker's answer.
struct BrokerView {
  HostPort address;  // that was asked
  SourceCluster cluster;
  SourceCluster internal = {};  // only its topics: their epochs also tell how new the view is
};

/// With the topics that match `names`.
BrokerView ViewOf(HostPort address, const server::kafka::MetadataResponse& metadata,
                  const NamePattern& names);

struct MergedView {
  SourceCluster cluster;
  HostPort newest;  // the address that has given the newest view
  /// The brokers of `cluster` that have not answered. One of them may know of a later election.
  std::vector<HostPort> silent = {};
};

/// Each partition gets the leader with the highest epoch among the views of its topic's id. The
/// brokers and topics are those of the newest view. The first view wins a tie, and those of another
/// cluster than its own are ignored. REQUIRES: there is a view, and all are of one round, because a
/// restore may lower epochs.
MergedView MergeViews(std::vector<BrokerView> views);

}  // namespace jangada::client::mirror
