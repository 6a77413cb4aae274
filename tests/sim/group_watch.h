// GroupWatch: what the consumer groups of a run did, for the checker of their histories
// (tests/history/groups.h), which is asked after every event: what members did and were told comes
// from them, what their commits came to from the ghosts of the shards' logs. Where the
// server assigns, partitions change hands within a generation: there it sees to it itself that no
// two processes hold one at the same moment, unless the log has removed one of them from the group,
// or a classic rebalance went on without a static one, which stays a member, as it does in Kafka.
// One thread.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "server/groups/records.h"
#include "tests/history/groups.h"
#include "tests/sim/raft_checker.h"
#include "tests/sim/reached.h"
#include "tests/sim/recorder.h"
#include "tests/sim/world.h"

namespace jangada::sim {

/// Who commits, as the commit itself tells it: the log keeps no member beside an offset, but what
/// the member likes to note with it.
struct CommitNote {
  int64_t process = 0;
  uint64_t number = 0;
  int32_t generation = -1;
  std::string Encode() const;
  static CommitNote Decode(const std::string& note);
};

class GroupWatch {
 public:
  GroupWatch(World& world, Recorder& recorder, Judge& judge, Reached& reached)
      : world_(world), recorder_(recorder), judge_(judge), reached_(reached) {}

  void Add(const history::GroupEvent& event);
  /// A shard holds it for committed.
  void OnCommand(const server::groups::Command& command);
  struct Holder {
    std::string member_id;
    int32_t generation = -1;
    std::vector<history::Key> keys = {};
  };
  /// From now on the process reads these partitions, and no others.
  void OnHolds(const std::string& group, int64_t process, const Holder& holder);
  /// At the end of the run.
  void End(const std::map<history::Key, history::Offset>& ends,
           const std::map<history::Key, history::Offset>& starts);

  /// Where the group has come to, by its log. -1: nowhere yet.
  history::Offset Committed(const std::string& group, history::Key key) const {
    return checker_.Committed(group, key);
  }

  /// The topics that members read, as their clients would know them from Metadata.
  void LearnTopics(const server::ClusterMetadata& metadata);
  const Uuid& IdOf(const std::string& topic) const { return ids_.at(topic); }
  const std::string& NameOf(const Uuid& topic) const { return names_.at(topic); }

 private:
  struct Group {
    std::set<std::string> members;  // by the log
    bool is_classic = true;
    std::map<int64_t, Holder> holders;       // by process
    int32_t generation = 0;                  // the last classic one
    std::map<std::string, int32_t> statics;  // the last rebalance that each was a member through

    /// Whether the coordinator would still take its commits.
    bool Counts(const Holder& holder) const;
  };

  void OnChange(const server::groups::ChangeConsumerGroup& change);
  void JudgeWhatIsNew();

  World& world_;
  Recorder& recorder_;
  Judge& judge_;
  Reached& reached_;
  history::GroupChecker checker_;
  std::map<std::string, Group> groups_;
  std::map<std::string, Uuid> ids_;
  std::map<Uuid, std::string> names_;
};

}  // namespace jangada::sim
