// IncrementalMember: a member of a consumer group whose client has set Subscribe.incremental
// (group.proto). It sends for its client the heartbeats of Kafka's consumer protocol, and turns
// each new assignment into a Revoke of what goes and an Assignment with the offsets of what comes.
// It lives on the group's coordinator; threads and `voice` as for GroupMember.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "server/grpc/groups/group_member.h"

namespace jangada::server::grpc_api {

class IncrementalMember final : public MemberEnd,
                                public std::enable_shared_from_this<IncrementalMember> {
 public:
  /// `broker` outlives it. Its first message is a Subscribe that has passed CheckSubscribe.
  /// `owner`: see JoinGroup.
  IncrementalMember(Broker& broker, std::string client_host, MemberVoice voice,
                    GroupMember::After after, std::string owner = {});

  void Take(v1::GroupMemberRequest request) override;
  void Abandon() override;

 private:
  using Partitions = std::set<TopicPartition>;
  /// What the client was told last.
  struct Told {
    std::string member_id;
    std::optional<int32_t> epoch;  // nullopt: an Assignment is due
    bool awaits_more = false;
    Partitions reading;                 // with those of `revoked`
    std::optional<Partitions> revoked;  // until it says Released
    bool lost = false;                  // until it has given up all of `reading`
  };

  /// Runs `function` on the strand, unless all is over by then.
  template <class... Args, class F>
  Callback<Args...> Then(F function);

  void OnRequest(const v1::GroupMemberRequest& request);
  void OnSubscribe(const v1::GroupMemberRequest::Subscribe& subscribe);
  void OnReleased();
  void OnCommit(const v1::GroupMemberRequest::Commit& commit);

  /// A heartbeat to the coordinator, now or after the one that is under way.
  void Beat();
  void BeatAfter(int64_t delay_us);
  void OnAnswer(ConsumerAnswer answer);
  void OnLost();
  void TellOfLoss();
  Partitions Owned() const;
  void AckHeartbeat();

  /// Tells the client the next thing that it does not know.
  void Inform();
  void FetchOffsets(const Partitions& added);
  void OnFetched(const FetchedOffsets& fetched);
  void TellAssignment(const std::vector<CommittedOffset>& added);
  bool AwaitsMore() const;

  void Leave();
  void End(const Status& status);

  Broker& broker_;
  const MemberVoice voice_;
  const GroupMember::After after_;
  Strand strand_;

  // The strand's. Towards the coordinator:
  ConsumerHeartbeat whole_;  // all that it says of itself, with its present id and epoch
  bool is_known_ = false;    // the coordinator has heard `whole_`
  Partitions assigned_;
  bool awaits_more_ = false;
  std::optional<Partitions> reported_;  // nullopt: the coordinator is to hear them again
  bool beating_ = false;
  bool beats_again_ = false;
  bool timer_set_ = false;
  int beats_left_ = 0;  // that it sends by itself before the client is heard again
  bool fetching_ = false;
  bool fetch_is_outdated_ = false;  // a partition may have had another reader since it began
  int commits_under_way_ = 0;

  // Towards the client:
  Told told_;
  bool owes_ack_ = false;
  bool leaving_ = false;
  bool over_ = false;
};

}  // namespace jangada::server::grpc_api
