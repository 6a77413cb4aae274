#include "client/cli/recover/recover_survey.h"

#include <cstdint>
#include <future>
#include <map>
#include <utility>

#include "client/cli/output/output.h"
#include "client/rpc/port_probe.h"

namespace jangada::client {
namespace {

constexpr int64_t kSurveyMs = 4'000;
constexpr int64_t kConnectMs = 1'000;
/// For an address that has had its full time once. A recovery surveys the nodes at each step.
constexpr int64_t kConnectAgainMs = 200;

bool IsFinal(const Result<v1::SurveyResponse>& survey) {
  return survey.ok() || survey.error().code == ErrorCode::kPermissionDenied;
}

}  // namespace

Result<v1::SurveyResponse> Surveyor::Ask(const std::string& address) const {
  const Error vacant{ErrorCode::kUnavailable, "nothing accepts connections at " + address};
  if (vacant_.contains(address) && !TakesConnections(address, kConnectAgainMs)) return vacant;
  const int64_t began_us = NowUs();
  Result<v1::SurveyResponse> survey = calls_.Survey(address, kSurveyMs);
  if (IsFinal(survey)) return survey;
  // gRPC can't tell a node that hangs from one that is gone: the first still has its port.
  const ErrorCode code = survey.error().code;
  const bool is_unanswered = code == ErrorCode::kUnavailable || code == ErrorCode::kTimeout;
  if (is_unanswered && !TakesConnections(address, kConnectMs)) return vacant;
  // A node may have just started here: gRPC fails each call until it has connected again.
  const int64_t left_ms = kSurveyMs - ((NowUs() - began_us) / 1000);
  if (is_unanswered && left_ms > 0 && calls_.AwaitConnection(address, left_ms)) {
    survey = calls_.Survey(address, kSurveyMs);
    if (IsFinal(survey)) return survey;
  }
  return Error{ErrorCode::kFailedPrecondition,
               "the process that listens at " + address + " does not report what it holds (" +
                   survey.error().message +
                   "): a node that hangs is not lost; repair it or stop it, then try again"};
}

Result<std::vector<v1::SurveyResponse>> Surveyor::Survey(
    const std::vector<std::string>& bootstrap) {
  std::vector<v1::SurveyResponse> surveys;
  std::vector<std::string> to_ask = bootstrap;
  std::set<std::string> asked;
  std::set<int32_t> answered;
  std::string why = "no node is named";
  while (!to_ask.empty()) {
    // Side by side, so that several silent machines take no longer than one.
    std::map<std::string, std::future<Result<v1::SurveyResponse>>> answers;
    for (const std::string& address : std::exchange(to_ask, {})) {
      if (!asked.insert(address).second) continue;
      answers[address] = std::async(std::launch::async, [this, address] { return Ask(address); });
    }
    for (const auto& [address, answer] : answers) answer.wait();  // they read vacant_
    for (auto& [address, answer] : answers) {
      Result<v1::SurveyResponse> survey = answer.get();
      if (!survey.ok() && survey.error().code != ErrorCode::kUnavailable) return survey.error();
      if (!survey.ok()) {
        vacant_.insert(address);
        why = survey.error().message;
        continue;
      }
      vacant_.erase(address);
      for (const v1::SurveyedNode& node : survey->nodes()) {
        if (!node.grpc_address().empty()) to_ask.push_back(node.grpc_address());
      }
      if (answered.insert(survey->node_id()).second) surveys.push_back(*std::move(survey));
    }
  }
  if (surveys.empty()) return Error{ErrorCode::kUnavailable, "no node answers: " + why};
  return surveys;
}

}  // namespace jangada::client
