// How the guards split a request into what is allowed and what is denied. A request that is allowed
// as a whole costs no allocation here. On the connection's thread.
#pragma once

#include <optional>
#include <utility>
#include <vector>

#include "server/kafka/access/gate.h"

namespace jangada::server::kafka {

inline constexpr char kDeniedMessage[] =
    "no ACL allows this; an administrator can add one with `jangada acl` or kafka-acls";

/// Takes those elements out of `asked` for which `refusal_of` has an answer, and appends these to
/// the member `answers` of the handler's response.
template <class Request, class Asked, class Response, class Answer>
void RemoveDenied(Call<Request>& call, std::vector<Asked>& asked,
                  std::vector<Answer> Response::* answers, const auto& refusal_of) {
  std::vector<Answer> refusals;
  std::erase_if(asked, [&](const Asked& one) {
    std::optional<Answer> refusal = refusal_of(one);
    if (refusal) refusals.push_back(*std::move(refusal));
    return refusal.has_value();
  });
  if (refusals.empty()) return;
  call.BeforeAnswer(
      [answers, refusals = std::move(refusals)](const Request&, Response& response) mutable {
        for (Answer& refusal : refusals) (response.*answers).push_back(std::move(refusal));
      });
}

/// The answer for a topic all of whose partitions get `code`.
template <class Answer>
Answer RefusePartitions(const auto& topic, Code code) {
  Answer answer{.name = topic.name};
  if constexpr (requires { answer.id = topic.id; }) answer.id = topic.id;
  for (const auto& asked : topic.partitions) {
    auto& partition = answer.partitions.emplace_back();
    partition.error_code = code;
    if constexpr (requires { asked.index; }) {
      partition.index = asked.index;
    } else {
      partition.index = asked;
    }
  }
  return answer;
}

/// `response`, with `code` for every partition of `topics`.
template <class Response>
Response RefuseAll(Response response, const auto& topics, Code code) {
  for (const auto& topic : topics) {
    response.topics.push_back(RefusePartitions<typename Response::Topic>(topic, code));
  }
  return response;
}

/// For requests and responses that list topics by name, each with partitions.
template <class Request>
void RemoveDeniedTopics(Call<Request>& call, Gate& gate) {
  using Response = typename Request::Response;
  using Answer = typename Response::Topic;
  const auto refusal_of = [&gate](const auto& topic) -> std::optional<Answer> {
    if (gate.AllowsTopic(topic.name)) return std::nullopt;
    return RefusePartitions<Answer>(topic, Code::kTopicAuthorizationFailed);
  };
  RemoveDenied(call, call.request.topics, &Response::topics, refusal_of);
}

/// Answers the whole request, and gives what its guard then returns.
template <class Request>
bool Refuse(Call<Request>& call, const typename Request::Response& response) {
  call.Answer(response);
  return false;
}

}  // namespace jangada::server::kafka
