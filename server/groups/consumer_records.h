// What the log keeps of a group whose partitions the server assigns (KIP-848), as plain values; a
// part of records.h. Their encoding never changes silently: docs/internals/storage-format.md.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/uuid.h"
#include "server/groups/requests.h"

namespace jangada::server::groups {

struct PartitionKey {
  Uuid topic_id;
  int32_t partition = 0;
  static void Fields(auto& m, auto& v) { v(m.topic_id), v(m.partition); }
  friend auto operator<=>(const PartitionKey&, const PartitionKey&) = default;
};

/// Partitions of a member, each with the member's epoch when it got it.
using HeldPartitions = std::map<PartitionKey, int32_t>;

/// What a member says of itself.
struct MemberProfile {
  std::optional<std::string> instance_id = {};
  std::optional<std::string> rack = {};
  std::string client_id = {};
  std::string client_host = {};
  std::string protocol_type = {};  // names its API: see consumer_protocol.h
  int64_t session_timeout_ms = 0;  // 0: the cluster's
  int64_t rebalance_timeout_ms = 0;
  std::vector<std::string> topics = {};  // ascending
  std::string pattern = {};
  std::string assignor = {};                  // empty: any
  std::vector<GroupProtocol> protocols = {};  // of a classic member

  bool is_classic() const { return !protocols.empty(); }
  static void Fields(auto& m, auto& v) {
    v(m.instance_id), v(m.rack), v(m.client_id), v(m.client_host), v(m.protocol_type);
    v(m.session_timeout_ms), v(m.rebalance_timeout_ms);
    v(m.topics), v(m.pattern), v(m.assignor), v(m.protocols);
  }
  friend bool operator==(const MemberProfile&, const MemberProfile&) = default;
};

struct ConsumerRecord {
  MemberProfile says = {};
  int32_t epoch = 0;
  bool away = false;         // a static member that has left for a while
  bool must_rejoin = false;  // a classic member that may not know what it is assigned
  HeldPartitions assigned = {};
  HeldPartitions revoking = {};           // it is to give them up, and has not said that it did
  std::vector<PartitionKey> target = {};  // ascending
  static void Fields(auto& m, auto& v) {
    v(m.says), v(m.epoch), v(m.away), v(m.must_rejoin), v(m.assigned), v(m.revoking), v(m.target);
  }
  friend bool operator==(const ConsumerRecord&, const ConsumerRecord&) = default;
};

/// What a member, or a part of it, takes in the log, about.
size_t BytesOf(const ConsumerRecord& member);
size_t BytesOf(const MemberProfile& profile);
size_t BytesOf(const std::vector<std::string>& topics);
inline constexpr size_t kPartitionBytes = 24;

struct ConsumerGroupHead {
  int32_t epoch = 0;             // grows with each cause for a rebalance
  int32_t assignment_epoch = 0;  // the epoch that the members' targets were computed for
  std::string assignor = {};
  std::string protocol_type = {};  // kGrpcProtocolType if all members came by that API
  Rebalance last_rebalance = {};
  static void Fields(auto& m, auto& v) {
    v(m.epoch), v(m.assignment_epoch), v(m.assignor), v(m.protocol_type), v(m.last_rebalance);
  }
  friend bool operator==(const ConsumerGroupHead&, const ConsumerGroupHead&) = default;
};

struct ConsumerGroupRecord {
  ConsumerGroupHead head = {};
  std::map<std::string, ConsumerRecord> members = {};
  static void Fields(auto& m, auto& v) { v(m.head), v(m.members); }
  friend bool operator==(const ConsumerGroupRecord&, const ConsumerGroupRecord&) = default;
};

/// A command: the members that have changed, each as a whole, so that a repetition does no harm.
struct ChangeConsumerGroup {
  std::string group = {};
  int64_t at_ms = 0;
  uint64_t metadata_version = 0;  // of the cluster metadata that named the topics' ids
  bool replaces = false;          // the group has no members but these
  ConsumerGroupHead head = {};
  std::map<std::string, std::optional<ConsumerRecord>> members = {};  // nullopt: it is gone
  static void Fields(auto& m, auto& v) {
    v(m.group), v(m.at_ms), v(m.metadata_version), v(m.replaces), v(m.head), v(m.members);
  }
  friend bool operator==(const ChangeConsumerGroup&, const ChangeConsumerGroup&) = default;
};

}  // namespace jangada::server::groups
