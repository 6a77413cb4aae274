// StagedOffsets: offsets that open transactions will commit, if they commit. Of two commits of one
// partition the later in the log wins, whichever takes effect first: so one that takes effect
// removes those that were staged before it. Part of CoordinatorState; owned by a shard.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "server/cluster/fields.h"
#include "server/groups/records.h"

namespace jangada::server::groups {

class StagedOffsets {
 public:
  void Stage(const StageCommand& command);
  /// Removes what the producer staged. With `commit` it answers that, one command a group.
  std::vector<CommitCommand> End(int64_t producer_id, bool commit);
  /// The offset was committed or deleted outside a transaction.
  void Supersede(const std::string& group, const TopicPartition& where);
  /// Removes what is staged for other topics under the names that `commit` has offsets for. A group
  /// keeps the offsets of one topic a name, and the later commit says of which.
  void EraseReplaced(const CommitCommand& commit);
  void EraseGroup(const std::string& group);

  bool Has(const std::string& group) const { return groups_.contains(group); }
  bool Has(const std::string& group, const TopicPartition& where, const Uuid& topic_id) const;
  std::vector<TopicPartition> PartitionsOf(const std::string& group) const;
  /// What they take in memory and in a checkpoint, about.
  size_t bytes() const { return bytes_; }
  std::map<std::string, size_t> BytesByGroup() const;

  void EncodeTo(fields::Writer* out) const;
  void DecodeFrom(fields::Reader* in);

  friend bool operator==(const StagedOffsets&, const StagedOffsets&) = default;

 private:
  struct Staged {
    int64_t producer_id = -1;
    Uuid topic_id;
    OffsetRecord offset;
    static void Fields(auto& m, auto& v) { v(m.producer_id), v(m.topic_id), v(m.offset); }
    friend bool operator==(const Staged&, const Staged&) = default;
  };
  struct Place {
    std::string topic;
    int32_t partition = 0;
    static void Fields(auto& m, auto& v) { v(m.topic), v(m.partition); }
    friend auto operator<=>(const Place&, const Place&) = default;
  };
  using Line = std::vector<Staged>;  // in the order of the log; one for each producer at most
  using Where = std::pair<std::string, Place>;

  static size_t SizeOf(const Where& where, const Staged& staged);
  void Index(const Where& where, const Staged& staged);
  /// Removes the elements from `first` to before `last` of the line.
  void Erase(const Where& where, size_t first, size_t last);
  const Line* Find(const Where& where) const;

  // 1. No line, group or set is empty. 2. by_producer_ and bytes_ follow from groups_.
  std::map<std::string, std::map<Place, Line>> groups_;
  std::map<int64_t, std::set<Where>> by_producer_;
  size_t bytes_ = 0;
};

}  // namespace jangada::server::groups
