#include "server/broker/transaction_router.h"

#include <memory>
#include <string>

#include "base/gather.h"
#include "server/broker/limits.h"
#include "server/broker/transaction_broker.h"
#include "server/broker/transaction_messages.h"
#include "server/cluster/backup_state.h"
#include "server/cluster/fields.h"
#include "server/groups/partition_of_group.h"

namespace jangada::server {
namespace {

constexpr const char* kAskMethod = "transaction.ask";
constexpr const char* kEndMethod = "transaction.end";
constexpr const char* kStampedEndMethod = "transaction.end_stamped";

/// The coordinator may hold a question until earlier markers are committed.
constexpr int64_t kAskUs = transactions::MarkerSender::kHoldUs + 1'000'000;

Bytes EncodeAnswer(const Result<Admission>& answer) {
  if (answer.ok()) return fields::Encode(AskAnswer{std::nullopt, "", *answer});
  return fields::Encode(AskAnswer{answer.error().code, answer.error().message, {}});
}

Result<Admission> AdmissionOf(const Result<Bytes>& bytes) {
  const Result<AskAnswer> answer =
      bytes.ok() ? fields::Decode<AskAnswer>(bytes->view()) : bytes.error();
  if (!answer.ok()) return Error{ErrorCode::kTimeout, answer.error().message};
  if (const std::optional<ErrorCode> code = answer->error) return Error{*code, answer->message};
  return answer->admission;
}

PeerCall EncodeEnd(const EndCall& call) {
  if (!call.end.stamp.is_set()) return {kEndMethod, fields::Encode(call)};
  return {kStampedEndMethod, fields::Encode(StampedEndCall{call})};
}

Result<EndCall> DecodeEnd(const PeerCall& call) {
  if (call.method == kEndMethod) return fields::Decode<EndCall>(call.payload.view());
  TRY_ASSIGN(StampedEndCall stamped, fields::Decode<StampedEndCall>(call.payload.view()));
  return EndCall{stamped.end, std::move(stamped.participants)};
}

/// `done`, run on `shard` in a later turn.
template <class Answer>
Callback<Answer> BackOn(Executor& shard, Callback<Answer> done) {
  return [&shard, done = std::move(done)](Answer answer) mutable {
    shard.Post([answer = std::move(answer), done = std::move(done)]() mutable {
      done(std::move(answer));
    });
  };
}

}  // namespace

std::optional<GroupId> ShardOfTransactionalId(const ClusterMetadata& metadata,
                                              std::string_view id) {
  const auto topic = metadata.FindTopic(kTransactionsTopic);
  if (topic == nullptr || topic->kind != TopicKind::kTransactions) return std::nullopt;
  // Kafka places transactional ids as it places groups.
  const int32_t shard =
      groups::OffsetsPartitionOf(id, static_cast<int32_t>(topic->partitions.size()));
  return topic->partitions[static_cast<size_t>(shard)].group;
}

Error NotCoordinator() {
  return {ErrorCode::kNotLeader, "this node does not coordinate the transactional id"};
}

TransactionRouter::TransactionRouter(const Context& context) : context_(context) {
  for (const auto& host : context_.replicas.hosts()) outboxes_[&host->shard()];
}

// ---- out ----

TransactionRouter::Outbox& TransactionRouter::OpenOutbox(GroupId from) {
  Executor& shard = ShardOf(from);
  Outbox& outbox = outboxes_.at(&shard);
  if (!outbox.questions.empty() || !outbox.ends.empty()) return outbox;
  shard.Defer([this, &shard, &outbox] {
    Outbox leaving = std::exchange(outbox, {});
    for (auto& [question, gathered] : leaving.questions) {
      auto answer_all = [dones = std::move(gathered.dones)](const Result<Admission>& got) mutable {
        for (Callback<Result<Admission>>& done : dones) done(got);
      };
      SendQuestion(question, std::move(gathered.participants),
                   BackOn<Result<Admission>>(shard, std::move(answer_all)));
    }
    for (auto& [key, gathered] : leaving.ends) {
      auto answer_each = [dones = std::move(gathered.dones)](Ended ended) mutable {
        std::ranges::sort(ended);
        for (size_t i = 0; i < dones.size(); ++i) dones[i](std::ranges::binary_search(ended, i));
      };
      SendEnd(key.first, key.second, std::move(gathered.participants),
              BackOn<Ended>(shard, std::move(answer_each)));
    }
  });
  return outbox;
}

void TransactionRouter::Ask(GroupId from, TransactionQuestion question,
                            Callback<Result<Admission>> done) {
  Gathered<Result<Admission>>& gathered = OpenOutbox(from).questions[std::move(question)];
  gathered.participants.push_back(from);
  gathered.dones.push_back(std::move(done));
}

void TransactionRouter::SendQuestion(const TransactionQuestion& question,
                                     std::vector<GroupId> participants,
                                     Callback<Result<Admission>> done) {
  const std::optional<GroupId> shard =
      ShardOfTransactionalId(*metadata(), question.transactional_id);
  // A producer that has outlived a restore asks for no coordinator, and the restored cluster has
  // none yet. Without one to tell it that it is unknown, it would retry until its time-out.
  if (const auto backup = shard ? nullptr : metadata()->backup; backup && backup->restore) {
    context_.broker.transactions().FindCoordinator(question.transactional_id,
                                                   [](const Result<NodeId>&) {});
  }
  const auto leader = shard ? context_.leaders.Find(*shard) : std::nullopt;
  if (!leader) return done(Error{ErrorCode::kUnavailable, "no node is known to be it"});
  if (leader->leader == context_.broker.self()) {
    return AskHere(question, std::move(participants), std::move(done));
  }
  context_.transport.Call(
      leader->leader, {kAskMethod, fields::Encode(AskCall{question, std::move(participants)})},
      kAskUs,
      [done = std::move(done)](const Result<Bytes>& bytes) mutable { done(AdmissionOf(bytes)); });
}

void TransactionRouter::End(GroupId from, GroupId participant, const TransactionEnd& end,
                            Callback<bool> done) {
  const ClusterMetadataPtr known = metadata();
  // One that this node has not heard of yet is not purged.
  const bool purged =
      participant.value() < known->next_group && known->FindGroup(participant) == nullptr;
  const auto leader = purged ? std::nullopt : context_.leaders.Find(participant);
  if (!leader) return BackOn<bool>(ShardOf(from), std::move(done))(purged);
  Gathered<bool>& gathered = OpenOutbox(from).ends[{leader->leader, end}];
  gathered.participants.push_back(participant);
  gathered.dones.push_back(std::move(done));
}

void TransactionRouter::SendEnd(NodeId node, const TransactionEnd& end,
                                std::vector<GroupId> participants, Callback<Ended> done) {
  if (node == context_.broker.self()) return EndHere(end, participants, std::move(done));
  context_.transport.Call(node, EncodeEnd({end, std::move(participants)}), kForwardTryUs,
                          [done = std::move(done)](const Result<Bytes>& bytes) mutable {
                            Result<EndAnswer> answer =
                                bytes.ok() ? fields::Decode<EndAnswer>(bytes->view())
                                           : bytes.error();
                            done(answer.ok() ? std::move(answer->ended) : Ended());
                          });
}

void TransactionRouter::AllotProducerId(GroupId from, Callback<Result<int64_t>> done) {
  context_.broker.InitProducer([done = BackOn<Result<int64_t>>(ShardOf(from), std::move(done))](
                                   const Result<ProducerIdentity>& allotted) mutable {
    if (!allotted.ok()) return done(allotted.error());
    done(allotted->producer_id);
  });
}

// ---- in ----

bool TransactionRouter::IsCall(const PeerCall& call) {
  return call.method == kAskMethod || call.method == kEndMethod || call.method == kStampedEndMethod;
}

void TransactionRouter::AnswerPeer(const PeerCall& call, Callback<Result<Bytes>> reply) {
  if (call.method == kAskMethod) {
    Result<AskCall> asked = fields::Decode<AskCall>(call.payload.view());
    if (!asked.ok()) return reply(asked.error());
    return AskHere(std::move(asked->question), std::move(asked->participants),
                   [reply = std::move(reply)](const Result<Admission>& answer) mutable {
                     reply(EncodeAnswer(answer));
                   });
  }
  const Result<EndCall> told = DecodeEnd(call);
  if (!told.ok()) return reply(told.error());
  EndHere(told->end, told->participants, [reply = std::move(reply)](Ended ended) mutable {
    reply(fields::Encode(EndAnswer{std::move(ended)}));
  });
}

void TransactionRouter::AskHere(TransactionQuestion question, std::vector<GroupId> participants,
                                Callback<Result<Admission>> done) {
  const std::optional<GroupId> shard =
      ShardOfTransactionalId(*metadata(), question.transactional_id);
  if (!shard) return done(NotCoordinator());
  ShardReplicas& host = context_.replicas.HostOf(*shard);
  host.shard().Post([&host, shard = *shard, question = std::move(question),
                     participants = std::move(participants), done = std::move(done)]() mutable {
    transactions::Coordinator* coordinator = host.FindTransactions(shard);
    if (coordinator == nullptr) return done(NotCoordinator());
    coordinator->Answer(question, std::move(participants), std::move(done));
  });
}

void TransactionRouter::EndHere(const TransactionEnd& end, const std::vector<GroupId>& participants,
                                Callback<Ended> done) {
  std::vector<Callback<bool>> replies = Gather<bool>(
      participants.size(), [done = std::move(done)](const std::vector<bool>& committed) mutable {
        Ended ended;
        for (size_t place = 0; place < committed.size(); ++place) {
          if (committed[place]) ended.push_back(place);
        }
        done(std::move(ended));
      });
  for (size_t place = 0; place < participants.size(); ++place) {
    ShardReplicas& host = context_.replicas.HostOf(participants[place]);
    host.shard().Post([&host, group = participants[place], end,
                       reply = std::move(replies[place])]() mutable {
      Participant* participant = host.FindParticipant(group);
      if (participant == nullptr) return reply(false);
      participant->End(
          end, [reply = std::move(reply)](const Status& written) mutable { reply(written.ok()); });
    });
  }
}

}  // namespace jangada::server
