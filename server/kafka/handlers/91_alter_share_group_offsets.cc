// AlterShareGroupOffsets, key 91, v0, at any node: resets partitions of a queue that has no
// workers. The queue is created if need be. An offset outside the log is moved into it.
#include <memory>
#include <set>
#include <utility>

#include "server/kafka/access/connection.h"
#include "server/kafka/handlers/group_codes.h"
#include "server/kafka/handlers/handlers.h"
#include "server/kafka/handlers/share_groups.h"

namespace jangada::server::kafka {
namespace {

struct AlterShareOffsetsWork : std::enable_shared_from_this<AlterShareOffsetsWork> {
  using Response = AlterShareGroupOffsetsResponse;

  explicit AlterShareOffsetsWork(Call<AlterShareGroupOffsetsRequest> its_call)
      : call(std::move(its_call)) {}

  /// Answers the topics that have orders.
  std::vector<std::string> Plan() {
    const ClusterMetadataPtr metadata = call.broker().metadata();
    std::set<TopicPartition> seen;
    std::vector<std::string> names;
    response.topics.reserve(call.request.topics.size());
    for (const auto& asked : call.request.topics) {
      const auto known = metadata->FindTopic(asked.name);
      Response::Topic& topic = response.topics.emplace_back();
      topic = {.name = asked.name, .id = known == nullptr ? Uuid() : known->id};
      topic.partitions.reserve(asked.partitions.size());
      if (known != nullptr) names.push_back(asked.name);
      for (const auto& [index, start_offset] : asked.partitions) {
        Response::Partition& answer = topic.partitions.emplace_back();
        answer.index = index;
        if (known == nullptr || index < 0 || index >= std::ssize(known->partitions)) {
          answer.error_code = Code::kUnknownTopicOrPartition;
        } else if (start_offset < 0 || !seen.insert({asked.name, index}).second) {
          answer.error_code = Code::kInvalidRequest;
        } else {
          orders.push_back(
              {QueueOrder::Kind::kReset, call.request.group_id, {asked.name, index}, start_offset});
          answers.push_back(&answer);
        }
      }
    }
    return names;
  }

  void Refuse(Code code, const std::string& message) {
    response.error_code = code;
    response.error_message = message;
    for (Response::Partition* answer : answers) answer->error_code = code;
    AnswerOf(shared_from_this())();
  }

  void OnReset(const Result<std::vector<Result<QueueOutcome>>>& outcomes) {
    if (!outcomes.ok()) {
      return Refuse(ShareGroupCodeOf(outcomes.error().code), outcomes.error().message);
    }
    for (size_t i = 0; i < answers.size(); ++i) {
      const Result<QueueOutcome>& outcome = (*outcomes)[i];
      if (outcome.ok()) continue;
      answers[i]->error_code = ShareGroupCodeOf(outcome.error().code);
      answers[i]->error_message = outcome.error().message;
    }
    AnswerOf(shared_from_this())();
  }

  Call<AlterShareGroupOffsetsRequest> call;
  Response response;
  std::vector<QueueOrder> orders;
  std::vector<Response::Partition*> answers;  // of the orders
};

}  // namespace

void HandleAlterShareGroupOffsets(Call<AlterShareGroupOffsetsRequest> call) {
  const auto work = std::make_shared<AlterShareOffsetsWork>(std::move(call));
  QueueHeartbeat binding{.queue = work->call.request.group_id,
                         .topics = work->Plan(),
                         .owner = work->call.connection().owner()};
  if (work->orders.empty()) return work->call.Answer(work->response);
  work->call.broker().queues().Heartbeat(std::move(binding), [work](const QueueAssignment& bound) {
    if (bound.error != GroupError::kNone) return work->Refuse(CodeOf(bound.error), bound.message);
    work->call.broker().queues().Order(std::move(work->orders),
                                       [work](const auto& outcomes) { work->OnReset(outcomes); });
  });
}

}  // namespace jangada::server::kafka
