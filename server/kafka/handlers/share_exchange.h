// ShareExchange: what ShareFetch and ShareAcknowledge have in common: the step of the session, the
// caller's rights, the acknowledgements, and what became of each partition. The broker's answers
// come on any thread; a lock orders them.
#pragma once

#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "server/broker/queue_broker.h"
#include "server/kafka/access/connection.h"
#include "server/kafka/access/gate.h"
#include "server/kafka/handlers/cluster_view.h"

namespace jangada::server::kafka {

struct ShareError {
  Code code = Code::kNone;
  std::optional<std::string> message = {};
  bool ok() const { return code == Code::kNone; }
};

/// The code by which clients know to look for the leader, or to give up.
ShareError ShareErrorOf(const Error& error);
/// Releases what the members of a closed connection's sessions hold.
void CloseShareSessions(HandlerContext& shared, uint64_t connection);

class ShareExchange {
 public:
  struct Part {
    TopicPartition where;  // without a name where the topic is not known
    ShareError acknowledging = {};
    ShareError fetching = {};
    AcquiredRecords acquired = {};
  };
  struct Source {
    SharePlace place;
    TopicPartition where;
  };

  template <class Request>
  explicit ShareExchange(const Call<Request>& call)
      : shared_(call.shared()),
        gate_(call),
        gone_(call.gone()),
        step_{.key = {call.request.group_id.value_or(""), call.request.member_id.value_or("")},
              .epoch = call.request.session_epoch,
              .connection = call.connection().number(),
              .owner = call.connection().owner()} {}

  /// Takes the session's step. An error is that of the whole request. `forgotten`: nullopt for a
  /// request that only acknowledges.
  ShareError Begin(const std::vector<ShareTopic>& topics,
                   std::optional<std::vector<SharePlace>> forgotten);
  /// Hands the acknowledgements to their partitions. This object must live until `done`.
  void Acknowledge(Callback<> done);

  QueueWorkerRef WorkerAt(const TopicPartition& where) const {
    return {step_.key.group, step_.key.member, where};
  }
  /// The partitions of the session that the caller may read, beginning with the one whose turn it
  /// is. Those that it may not read have their errors.
  std::vector<Source> Sources();
  const ShareSessions::Session& session() const { return session_; }
  bool is_closing() const { return step_.epoch == kClosingShareEpoch; }
  void OnFetched(const Source& source, Result<AcquiredRecords> acquired);

  // Once all answers have come.
  const std::map<SharePlace, Part>& parts() const { return parts_; }
  int32_t lock_ms() const { return lock_ms_; }

 private:
  /// Sets `where` unless there is an error.
  ShareError Resolve(const SharePlace& place, TopicPartition* where);
  ShareError CheckNames();

  HandlerContext& shared_;
  Gate gate_;
  const std::shared_ptr<const CancellationToken> gone_;
  const std::shared_ptr<const TopicIds::Index> topics_ =
      shared_.topic_ids.IndexOf(shared_.broker.metadata());
  ShareSessions::Step step_;
  ShareSessions::Session session_;
  std::map<Uuid, bool> allowed_;
  std::map<SharePlace, std::vector<Acknowledgement>> acknowledgements_;

  std::mutex mutex_;  // guards the rest
  std::map<SharePlace, Part> parts_;
  int32_t lock_ms_ = 0;
};

/// The answer for `place` in a response whose topics ascend by their ids.
template <class Response>
typename Response::Partition& AddSharePartition(Response& response, const SharePlace& place) {
  if (response.topics.empty() || response.topics.back().id != place.topic_id) {
    response.topics.emplace_back().id = place.topic_id;
  }
  auto& partition = response.topics.back().partitions.emplace_back();
  partition.index = place.partition;
  return partition;
}

/// KIP-951.
template <class Request>
void NameShareLeader(const Call<Request>& call, const TopicPartition& where,
                     LeaderIdAndEpoch* leader, std::vector<NodeEndpoint>* endpoints) {
  const auto hint = HintFor(call.broker(), call.connection(), where);
  if (!hint) return;
  *leader = hint->leader;
  AddEndpoint(hint->endpoint, endpoints);
}

}  // namespace jangada::server::kafka
