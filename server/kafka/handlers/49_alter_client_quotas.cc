// AlterClientQuotas, key 49, v0 and v1, on any node. Each entry is judged by itself, and those that
// are valid are changed together. Only the two byte rates can be set. To remove another key is no
// error: operators of Kubernetes remove every key that they do not set.
#include <cmath>
#include <limits>
#include <set>
#include <string>
#include <utility>

#include "base/cut_text.h"
#include "base/printable.h"
#include "server/kafka/access/connection.h"
#include "server/kafka/handlers/handlers.h"
#include "server/kafka/handlers/quota_names.h"
#include "server/quotas/quota_admin.h"

namespace jangada::server::kafka {
namespace {

using QuotaAlteration = AlterClientQuotasRequest::Entry;

constexpr size_t kMaxShownKeyBytes = 100;

Error InvalidQuota(std::string why) { return {ErrorCode::kInvalidArgument, std::move(why)}; }

Result<quotas::Entity> EntityOf(const QuotaAlteration& asked) {
  quotas::Entity entity;
  for (const auto& [type, name] : asked.entity) {
    if (type != kUserEntity && type != kClientIdEntity) {
      return InvalidQuota("quotas are for the types of entities user and client-id only");
    }
    std::optional<std::string>& part = type == kUserEntity ? entity.user : entity.client_id;
    if (part) return InvalidQuota("the entity names its " + type + " twice");
    if (name && name->empty()) return InvalidQuota("an empty " + type + " can have no quota");
    part = name.value_or("");
  }
  return entity;
}

/// 0: it is removed.
Result<int64_t> RateOf(const AlterClientQuotasRequest::Operation& operation) {
  // Kafka's tools write the largest int64 for "no limit", and a double rounds it up.
  constexpr int64_t kLargest = std::numeric_limits<int64_t>::max();
  constexpr auto kLargestValue = static_cast<double>(kLargest);
  const double value = operation.value;
  if (operation.remove) return int64_t{0};
  if (value < 1 || value > kLargestValue || value != std::floor(value)) {
    return InvalidQuota(operation.key + " must be a whole number of bytes a second, 1 or more");
  }
  return value == kLargestValue ? kLargest : static_cast<int64_t>(value);
}

Result<quotas::Change> QuotaChangeOf(const QuotaAlteration& asked) {
  quotas::Change change;
  TRY_ASSIGN(change.entity, EntityOf(asked));
  for (const AlterClientQuotasRequest::Operation& operation : asked.operations) {
    if (operation.key != kProduceRateKey && operation.key != kFetchRateKey) {
      if (operation.remove) continue;
      return InvalidQuota("there is no quota " +
                          CutText(Printable(operation.key), kMaxShownKeyBytes) +
                          " here; set producer_byte_rate or consumer_byte_rate");
    }
    std::optional<int64_t>& rate = operation.key == kProduceRateKey ? change.produce : change.fetch;
    if (rate) return InvalidQuota("the entry changes " + operation.key + " twice");
    TRY_ASSIGN(rate, RateOf(operation));
  }
  TRY(quotas::CheckChange(change));
  return change;
}

void RefuseQuota(const Error& error, AlterClientQuotasResponse::Entry* answer) {
  answer->error_code = AdminCodeOf(error.code);
  answer->error_message = error.message;
}

}  // namespace

void HandleAlterClientQuotas(Call<AlterClientQuotasRequest> call) {
  quotas::QuotaAdmin* const admin = call.shared().options.quota_admin;
  AlterClientQuotasResponse response;
  std::vector<quotas::Change> changes;
  std::set<quotas::Entity, quotas::EntityOrder> seen;
  for (const QuotaAlteration& asked : call.request.entries) {
    AlterClientQuotasResponse::Entry& answer = response.entries.emplace_back();
    answer.entity = asked.entity;
    Result<quotas::Change> change = QuotaChangeOf(asked);
    if (!change.ok()) {
      RefuseQuota(change.error(), &answer);
    } else if (admin == nullptr) {
      RefuseQuota(InvalidQuota("this node has no quotas"), &answer);
    } else if (!seen.insert(change->entity).second) {
      RefuseQuota(InvalidQuota("the request names this entity twice"), &answer);
    } else {
      changes.push_back(*std::move(change));
    }
  }
  if (admin == nullptr || changes.empty() || call.request.validate_only) {
    return call.Answer(response);
  }
  const auto caller = call.connection().caller();
  auto finish = [call = std::move(call),
                 response = std::move(response)](const Status& altered) mutable {
    for (AlterClientQuotasResponse::Entry& answer : response.entries) {
      if (!altered.ok() && answer.error_code == Code::kNone) RefuseQuota(altered.error(), &answer);
    }
    call.Answer(response);
  };
  admin->Alter(*caller, std::move(changes), std::move(finish));
}

}  // namespace jangada::server::kafka
