// QueueSet: the cluster's queues (Kafka's share groups) as the controller has decided them: their
// settings, and the topics that each reads. Which records are finished is the partitions' own state
// (server/partition/queues). An immutable part of ClusterMetadata; any thread.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "server/cluster/cluster_metadata.h"
#include "server/cluster/queue_config.h"

namespace jangada::server {

inline constexpr size_t kMaxQueueNameBytes = 1'024;
inline constexpr size_t kMaxTopicsOfQueue = 100;

/// A topic is known by the group of its first partition, which no other topic ever has, and which
/// it keeps in the trash and under a new name.
inline GroupId KeyOf(const TopicInfo& topic) { return topic.partitions.front().group; }

/// A queue reads a topic.
struct QueueBinding {
  /// The version of the metadata that made it. Partitions keep their state under this number, so a
  /// queue that is deleted and created again begins anew.
  uint64_t id = 0;
  int32_t partitions = 0;  // that the topic had then; later ones are read from their beginning
  int64_t start_ms = 0;    // as for ListOffset
  friend bool operator==(const QueueBinding&, const QueueBinding&) = default;
};

/// Who has asked for a change, as ACLs know a caller. Empty: that is not known.
struct Requester {
  std::string principal = {};
  std::string former_principal = {};
  std::string host = {};
  std::vector<std::string> groups = {};  // sorted
  bool is_super_user = false;
  bool was_authorized = false;  // ACLs were enforced then

  bool empty() const { return principal.empty(); }
  static void Fields(auto& m, auto& v) {
    v(m.principal), v(m.former_principal), v(m.host), v(m.groups), v(m.is_super_user),
        v(m.was_authorized);
  }
  friend bool operator==(const Requester&, const Requester&) = default;
};

struct QueueInfo {
  std::string name;
  std::string owner = {};  // the user whose share it takes
  bool exists = false;     // false: it has only settings, as Kafka's groups may
  std::map<std::string, std::string> configs = {};  // only what was set
  QueueConfig config = {};                          // what follows from those
  std::map<GroupId, QueueBinding> topics = {};      // by KeyOf; some may be deleted
  /// Dead letters are written with this user's rights, and count towards its quota.
  Requester letter_writer = {};

  /// The topics that it reads and that are not deleted, in the order of their creation.
  std::vector<std::shared_ptr<const TopicInfo>> LiveTopics(const ClusterMetadata& metadata) const;
};

struct QueueSet {
  std::map<std::string, std::shared_ptr<const QueueInfo>> by_name;
  std::multimap<GroupId, std::shared_ptr<const QueueInfo>> by_topic;

  void Put(std::shared_ptr<const QueueInfo> queue);
  void Erase(const std::string& name);
};

/// nullptr: it has neither been created nor been given settings.
std::shared_ptr<const QueueInfo> FindQueue(const ClusterMetadata& metadata,
                                           const std::string& name);
bool IsQueue(const ClusterMetadata& metadata, const std::string& name);
Error NoSuchQueue(const std::string& name);
/// Why a queue cannot be reset or deleted yet.
Error LettersAreOwed();
/// kInvalidArgument.
Status CheckQueueName(const std::string& name);

/// One change of one queue: a request to the controller, and its record.
struct QueueChange {
  /// Never renumber: on disk.
  enum class Kind : uint8_t {
    kBind = 0,       // creates the queue if need be, and has it read those `topics` that exist
    kConfigure = 1,  // applies `configs`
    kUnbind = 2,     // it forgets `topics`
    kDelete = 3,     // its settings stay
    kErase = 4,      // they go, too
  };
  Kind kind = Kind::kBind;
  std::string name;
  std::string owner = {};
  std::vector<std::string> topics = {};
  /// nullopt: back to the default. With kBind: the defaults of a queue that is created by it.
  std::map<std::string, std::optional<std::string>> configs = {};
  int64_t date_ms = 0;                   // with kBind, for a start that lies some time ago
  std::optional<int64_t> start_ms = {};  // with kBind, in the place of the queue's setting
  Requester requester = {};              // with kConfigure
  static void Fields(auto& m, auto& v) {
    v(m.kind), v(m.name), v(m.owner), v(m.topics), v(m.configs), v(m.date_ms), v(m.start_ms);
    v.Trailing(m.requester);
  }
  friend bool operator==(const QueueChange&, const QueueChange&) = default;
};

/// What `change` makes of the queue's settings; kInvalidArgument if they may not be so.
Result<QueueInfo> Configured(const ClusterMetadata& metadata, const QueueChange& change);

}  // namespace jangada::server
