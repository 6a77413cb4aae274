// ConsumerGroup: the members of a group whose partitions the server assigns (KIP-848), as a pure
// state machine like Group. It computes a target for each member, and each moves towards its own
// alone: it gives up what it is not to keep, says so, and gets the rest as others give that up.
// Classic members may be among them; their calls are translated.
//
// The group runs ahead of its log, but a member is answered only once the log holds it as the
// answer says. So a partition is given away only after its release is committed. A `done` must not
// call the group.
#pragma once

#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "server/groups/change_journal.h"
#include "server/groups/consumer_requests.h"
#include "server/groups/group.h"
#include "server/groups/shared_topic_lists.h"
#include "server/groups/topic_catalog.h"
#include "server/groups/topic_pattern.h"

namespace jangada::server::groups {

/// A group computes its targets at most once in this time.
inline constexpr int64_t kAssignEveryUs = 100'000;
/// Different patterns in one group: each is matched against all topics when one of them changes.
inline constexpr size_t kMaxPatterns = 64;
/// No partition is taken from a member that has not confirmed its last assignment, for so long.
/// Until then its word that it does not own one may only mean "not yet".
inline constexpr int64_t kConfirmationUs = 2'000'000;

/// What a call needs to know of the world.
struct Moment {
  int64_t us = 0;
  ClusterMetadataPtr metadata;   // no older than any that the group has seen
  size_t room = kMaxGroupBytes;  // what the group may still grow by
};

class ConsumerGroup {
 public:
  /// As the log says; the sessions of its members begin anew. `random` outlives the group.
  ConsumerGroup(const GroupOptions& options, Random& random, const ConsumerGroupRecord& record,
                int64_t now_us);
  /// The same members in the other form. kFailedPrecondition: they can't be translated.
  static Result<ConsumerGroupRecord> FromClassic(const GroupRecord& classic,
                                                 const ClusterMetadata& metadata);
  /// The log holds another form of the group: the next change replaces it.
  void ReplaceLogged();
  /// nullopt until only classic members are left, and each has what it is to have.
  std::optional<GroupRecord> ToClassic() const;

  void set_options(const GroupOptions& options) { options_ = options; }

  // ---- calls of members ----
  /// False: it was refused, and no member has changed.
  bool Reconcile(ConsumerHeartbeat request, const Moment& now, Callback<ConsumerAnswer> done);
  void Join(JoinGroup request, const Moment& now, Callback<JoinedGroup> done);
  void Sync(const SyncGroup& request, const Moment& now, Callback<SyncedGroup> done);
  GroupError Heartbeat(const GroupMembership& caller, const Moment& now);
  /// Of classic members, or by an administrator of any.
  LeftGroup Leave(const LeaveGroup& request);
  GroupError CheckCommit(const CommitOffsets& request, const Moment& now);
  /// nullptr: there is no such member.
  CommitOrder* CommitOrderOf(const std::string& member_id);

  // ---- patterns: consumer_group_patterns.cc ----
  /// What is to be matched again. Unless it is empty, OnMatched answers it before the next comes.
  std::vector<PatternQuery> TakePatternQueries();
  void OnMatched(const std::vector<PatternQuery>& queries, const std::vector<PatternMatch>& matches,
                 const Moment& now);

  // ---- time ----
  void OnTime(int64_t now_us);
  /// When OnTime has something to do; may be early. nullopt: never.
  std::optional<int64_t> next_due_us() const;

  // ---- what must be written down ----
  /// Without the group's name and the date. Each is answered by OnRecorded before the next comes.
  std::optional<ChangeConsumerGroup> TakeChange();
  void OnRecorded(GroupError fate, int64_t now_us);
  /// It is no longer coordinated here: whatever waits is answered with `why`. No more calls.
  void Kill(GroupError why) { journal_.Fail(why); }

  // ---- what can be seen: consumer_group_views.cc ----
  GroupState state() const;
  const std::string& protocol_type() const { return head_.protocol_type; }
  size_t size() const { return members_.size(); }
  size_t bytes() const { return bytes_ + matches_.bytes(); }
  /// Without members, and the log says so.
  bool IsIdle() const { return members_.empty() && journal_.IsClean(); }
  RebalanceNotes& notes() { return notes_; }
  GroupDescription Describe(const ClusterMetadata& metadata);
  std::set<std::string> SubscribedTopics(const ClusterMetadata& metadata);
  /// Whether the member has yet to give up another topic of that name, so that its offset for
  /// `where` comes from that one.
  bool HoldsReplacedTopic(const std::string& member_id, const TopicPartition& where,
                          const ClusterMetadata& metadata);
  /// The topics of which members hold partitions.
  TopicIdsByName HeldTopicIds() const;
  /// The numbered rules below, over all partitions. CHECKs.
  void CheckInvariants() const;

 private:
  static constexpr int64_t kNever = std::numeric_limits<int64_t>::max();
  using PartitionSet = std::set<PartitionKey>;
  struct Member {
    ConsumerRecord record;
    size_t bytes = 0;
    int64_t session_due_us = kNever;
    int64_t release_due_us = kNever;  // also for the join that a classic member owes
    bool confirmed = false;           // it has said that it owns just what it is assigned
    int64_t confirmation_due_us = 0;
    std::optional<TopicViewer> viewer;  // of its pattern; nullopt: not known before it is heard
    TopicNames matches;                 // one of matches_; null: not known, or it has no pattern
    uint64_t matched_version = 0;       // of the metadata
    CommitOrder commits;
  };
  using Members = std::map<std::string, Member>;
  using Entry = Members::value_type;
  struct Refusal {
    GroupError error = GroupError::kNone;
    std::string message = {};
    bool refuses() const { return error != GroupError::kNone; }
  };

  // consumer_group.cc: who the members are
  GroupError Identify(const std::string& id, const std::optional<std::string>& instance_id) const;
  Refusal CheckSender(const ConsumerHeartbeat& request) const;
  /// The member that a joining one is, or replaces.
  Members::iterator FindFormer(const std::string& id, const std::optional<std::string>& instance);
  Refusal TakeProfile(const ConsumerHeartbeat& request, const Moment& now);
  /// `match`: nullptr where the pattern is the one that the member had.
  Refusal Seat(const std::string& id, MemberProfile says, const TopicViewer& viewer,
               const PatternMatch* match, const Moment& now);
  Refusal CheckRoom(const Member* former, const MemberProfile& says, const TopicNames& matches,
                    const Moment& now) const;
  bool HasRoom(size_t frees, size_t takes, const Moment& now) const;
  bool IsCrowded() const;
  void Depart(const ConsumerHeartbeat& request, int64_t now_us);
  void Remove(Members::iterator member, RebalanceCause cause);
  void KeepAlive(Member* member, int64_t now_us);
  void StartReleaseTimer(Member* member, int64_t now_us);
  int64_t SessionUs(const Member& member) const;
  ConsumerAnswer AnswerFor(const Entry& entry) const;
  /// After each change of its record.
  void Touch(Entry& entry);
  void CountBytes(Entry& entry);
  template <class Answer>
  void AnswerWhenWritten(const std::string& id, Answer answer, Callback<Answer> done);

  // consumer_group_assignment.cc: who reads what
  void StartRebalance(RebalanceCause cause, const std::string& member_id);
  void LearnNames(const ClusterMetadata& metadata);
  void WatchTopics(const ClusterMetadata& metadata);
  /// Without those that its pattern is known to match.
  std::vector<std::string> TopicsOf(const Member& member) const;
  std::set<std::string> TopicsOfAll() const;
  void AssignIfDue(const Moment& now);
  std::string ChooseAssignor() const;
  /// Whether any has changed.
  bool ComputeTargets();
  PartitionSet KeysOf(const Member& member, const std::vector<PartitionsOfTopic>& topics) const;
  /// One step towards its target. `owned`: what it has just said that it reads.
  void Advance(Entry& entry, const std::optional<PartitionSet>& owned, int64_t now_us);
  bool TakeRelease(Member* member, const std::optional<PartitionSet>& owned);
  static bool HasTarget(const ConsumerRecord& record);

  // consumer_group_patterns.cc
  void SetMatches(Member* member, const PatternMatch& match);

  // consumer_group_classic.cc
  GroupError CheckJoin(const JoinGroup& request, bool owns_any);
  GroupError CheckClassic(const GroupMembership& caller) const;
  bool HasOnlyClassicMembers() const;
  bool MustRejoin(const ConsumerRecord& record) const;

  // consumer_group_views.cc
  std::vector<PartitionsOfTopic> ByTopic(const std::vector<PartitionKey>& keys) const;
  std::vector<PartitionsOfTopic> ByTopic(const HeldPartitions& held) const;
  static std::vector<TopicPartition> ByName(const std::vector<PartitionsOfTopic>& topics);

  Random& random_;
  GroupOptions options_;

  // 1. No partition is assigned to, or being revoked from, two members; held_ is all those.
  // 2. No member's epoch is above the assignment's, nor that above the group's.
  // 3. Every static member's instance is in statics_, and nothing else is.
  // 4. bytes_ is the sum of the members' bytes.
  ConsumerGroupHead head_;
  Members members_;
  std::map<std::string, std::string> statics_;  // instance id -> member id
  PartitionSet held_;
  size_t bytes_ = 0;
  int64_t due_us_ = kNever;  // no member is due earlier

  SharedTopicLists matches_;
  bool must_match_ = false;   // topics or rights may have changed, or a member's are not known
  bool is_matching_ = false;  // between TakePatternQueries and OnMatched

  TopicCatalog catalog_;
  bool targets_in_doubt_ = true;  // what they were computed from may have changed
  int64_t next_assignment_us_ = std::numeric_limits<int64_t>::min();

  ChangeJournal journal_;
  bool replaces_logged_ = false;
  RebalanceNotes notes_;
};

template <class Answer>
void ConsumerGroup::AnswerWhenWritten(const std::string& id, Answer answer, Callback<Answer> done) {
  journal_.WhenWritten(id,
                       [this, id, was_member = members_.contains(id), answer = std::move(answer),
                        done = std::move(done)](GroupError fate) mutable {
                         const bool removed = was_member && !members_.contains(id);
                         if (fate == GroupError::kNone && removed)
                           fate = GroupError::kUnknownMember;
                         if (fate == GroupError::kNone) return done(std::move(answer));
                         Answer failed;
                         failed.error = fate;
                         if constexpr (requires { failed.member_id; }) failed.member_id = id;
                         done(std::move(failed));
                       });
}

}  // namespace jangada::server::groups
