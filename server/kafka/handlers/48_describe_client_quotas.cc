// DescribeClientQuotas, key 48, v0 and v1, on any node: the quotas whose entity has every part that
// the request asks for, and with `strict` no other. Addresses have none.
#include <set>
#include <string>
#include <utility>

#include "server/kafka/handlers/handlers.h"
#include "server/kafka/handlers/quota_names.h"
#include "server/quotas/quota_admin.h"

namespace jangada::server::kafka {
namespace {

using QuotaFilter = DescribeClientQuotasRequest::Component;
using QuotaList = DescribeClientQuotasResponse;

constexpr int8_t kMatchesName = 0;
constexpr int8_t kMatchesDefault = 1;
constexpr int8_t kMatchesAny = 2;

std::optional<QuotaList> RefusalOfFilters(const std::vector<QuotaFilter>& filters) {
  const auto refusal = [](Code code, const char* why) {
    return QuotaList{.error_code = code, .error_message = why};
  };
  std::set<std::string_view> types;
  for (const QuotaFilter& filter : filters) {
    const std::string& type = filter.entity_type;
    if (type != kUserEntity && type != kClientIdEntity && type != kAddressEntity) {
      return refusal(Code::kUnsupportedVersion, "the types of entities are user, client-id and ip");
    }
    if (!types.insert(type).second) {
      return refusal(Code::kInvalidRequest, "the filter names a type of entity twice");
    }
    if (filter.match_type < kMatchesName || filter.match_type > kMatchesAny ||
        filter.match.has_value() != (filter.match_type == kMatchesName)) {
      return refusal(Code::kInvalidRequest,
                     "a filter has match type 0 with a name, or 1 or 2 without one");
    }
  }
  if (types.contains(kAddressEntity) && types.size() > 1) {
    return refusal(Code::kInvalidRequest, "a filter by ip cannot name a user or a client id");
  }
  return std::nullopt;
}

bool PassesFilters(const quotas::Entity& entity, const DescribeClientQuotasRequest& request) {
  for (const QuotaFilter& filter : request.components) {
    const auto& name = filter.entity_type == kUserEntity ? entity.user : entity.client_id;
    if (filter.entity_type == kAddressEntity || !name) return false;
    if (filter.match_type == kMatchesDefault && !name->empty()) return false;
    if (filter.match_type == kMatchesName && (name->empty() || name != filter.match)) return false;
  }
  const size_t parts = entity.user && entity.client_id ? 2 : 1;
  return !request.strict || parts == request.components.size();
}

QuotaList::Entry QuotaEntryOf(const quotas::Entity& entity, const quotas::Rates& rates) {
  QuotaList::Entry entry;
  const auto add_part = [&entry](std::string_view type, const std::optional<std::string>& name) {
    if (name) entry.entity.push_back({std::string(type), name->empty() ? std::nullopt : name});
  };
  const auto add_rate = [&entry](std::string_view key, int64_t rate) {
    if (rate > 0) entry.values.push_back({std::string(key), static_cast<double>(rate)});
  };
  add_part(kUserEntity, entity.user);
  add_part(kClientIdEntity, entity.client_id);
  add_rate(kProduceRateKey, rates.produce);
  add_rate(kFetchRateKey, rates.fetch);
  return entry;
}

}  // namespace

void HandleDescribeClientQuotas(Call<DescribeClientQuotasRequest> call) {
  if (const auto refusal = RefusalOfFilters(call.request.components)) return call.Answer(*refusal);
  std::vector<QuotaList::Entry> entries;
  if (const quotas::QuotaAdmin* admin = call.shared().options.quota_admin) {
    const auto all = admin->List();
    if (!all.ok()) {
      return call.Answer(
          {.error_code = AdminCodeOf(all.error().code), .error_message = all.error().message});
    }
    for (const auto& [entity, rates] : quotas::OrEmpty(*all).rates) {
      if (PassesFilters(entity, call.request)) entries.push_back(QuotaEntryOf(entity, rates));
    }
  }
  call.Answer({.entries = std::move(entries)});
}

}  // namespace jangada::server::kafka
