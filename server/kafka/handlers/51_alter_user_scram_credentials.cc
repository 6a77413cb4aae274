// AlterUserScramCredentials, key 51, v0, on any node. The changes of one user are made together or
// not at all. A user comes with its first credential and goes with its last.
#include <map>
#include <memory>
#include <set>
#include <utility>

#include "base/latch.h"
#include "server/kafka/access/connection.h"
#include "server/kafka/handlers/handlers.h"
#include "server/kafka/handlers/security_requests.h"
#include "server/security/credentials.h"

namespace jangada::server::kafka {
namespace {

using security::ScramMechanism;
using Request = AlterUserScramCredentialsRequest;
using AlteredUser = Request::Response::Result;

AlteredUser AnswerTo(const Error& error) {
  auto answer = Failure<AlteredUser>(error);
  if (error.code == ErrorCode::kNotFound) answer.error_code = Code::kResourceNotFound;
  if (error.code == ErrorCode::kInvalidArgument) answer.error_code = Code::kUnacceptableCredential;
  return answer;
}

/// What the request asks of one user.
struct CredentialsPlan {
  /// False: the user's change is refused, for this mechanism or an earlier one.
  bool Claim(ScramMechanism mechanism) {
    if (mechanism != ScramMechanism::kSha256 && mechanism != ScramMechanism::kSha512) {
      answer = {"", Code::kUnsupportedSaslMechanism, "use SCRAM-SHA-256 or SCRAM-SHA-512"};
    } else if (!claimed.insert(mechanism).second) {
      answer = {"", Code::kDuplicateResource, "the request changes one credential twice"};
    }
    return answer.error_code == Code::kNone;
  }

  security::UserChange change;
  std::set<ScramMechanism> claimed;
  AlteredUser answer;
};

std::map<std::string, CredentialsPlan> PlanByUser(const Request& request) {
  std::map<std::string, CredentialsPlan> plans;
  for (const Request::Deletion& asked : request.deletions) {
    CredentialsPlan& plan = plans[asked.name];
    const auto mechanism = static_cast<ScramMechanism>(asked.mechanism);
    if (plan.Claim(mechanism)) plan.change.remove.push_back(mechanism);
  }
  for (const Request::Upsertion& asked : request.upsertions) {
    CredentialsPlan& plan = plans[asked.name];
    const auto mechanism = static_cast<ScramMechanism>(asked.mechanism);
    if (!plan.Claim(mechanism)) continue;
    auto credential = security::CredentialFromSaltedPassword(
        mechanism, asked.iterations, asked.salt.ToString(), asked.salted_password.view());
    if (credential.ok()) {
      plan.change.set.push_back(*std::move(credential));
    } else {
      plan.answer = AnswerTo(credential.error());
    }
  }
  return plans;
}

}  // namespace

void HandleAlterUserScramCredentials(Call<Request> call) {
  security::Security* security = call.shared().options.security;
  const auto caller = call.connection().caller();
  const auto plans =
      std::make_shared<std::map<std::string, CredentialsPlan>>(PlanByUser(call.request));
  auto finish = [plans, call = std::move(call)]() mutable {
    Request::Response response;
    for (auto& [name, plan] : *plans) {
      response.results.emplace_back(std::move(plan.answer)).user = name;
    }
    call.Answer(response);
  };
  const auto left = std::make_shared<Latch>(static_cast<int>(plans->size()) + 1, std::move(finish));
  for (auto& [name, plan] : *plans) {
    if (security == nullptr) plan.answer = {.error_code = Code::kSecurityDisabled};
    if (plan.answer.error_code != Code::kNone) {
      left->Done();
      continue;
    }
    plan.change.name = name;
    security->admin().AlterUser(*caller, std::move(plan.change),
                                [left, answer = &plan.answer](const Status& altered) {
                                  if (!altered.ok()) *answer = AnswerTo(altered.error());
                                  left->Done();
                                });
  }
  left->Done();
}

}  // namespace jangada::server::kafka
