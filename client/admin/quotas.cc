#include "client/admin/quotas.h"

#include "client/routing/ask.h"
#include "jangada/v1/preview.pb.h"
#include "jangada/v1/quota.pb.h"

namespace jangada::client {
namespace {

v1::AlterQuotasRequest AlterRequestOf(const QuotaView& change) {
  v1::AlterQuotasRequest request;
  v1::Quota& to = *request.add_changes();
  if (change.user) to.set_user(*change.user);
  if (change.client_id) to.set_client_id(*change.client_id);
  if (change.produce) to.set_produce_bytes_per_second(*change.produce);
  if (change.fetch) to.set_fetch_bytes_per_second(*change.fetch);
  return request;
}

}  // namespace

Result<std::vector<QuotaView>> QuotaCalls::List() const {
  TRY_ASSIGN(const auto response, Ask<v1::ListQuotasResponse>(client.core(), CallKind::kList,
                                                              timeout_ms, v1::ListQuotasRequest()));
  std::vector<QuotaView> quotas;
  for (const v1::Quota& from : response.quotas()) {
    QuotaView& quota = quotas.emplace_back();
    if (from.has_user()) quota.user = from.user();
    if (from.has_client_id()) quota.client_id = from.client_id();
    if (from.has_produce_bytes_per_second()) quota.produce = from.produce_bytes_per_second();
    if (from.has_fetch_bytes_per_second()) quota.fetch = from.fetch_bytes_per_second();
  }
  return quotas;
}

Status QuotaCalls::Alter(const QuotaView& change) const {
  return Ask<v1::AlterQuotasResponse>(client.core(), CallKind::kChangeOnce, timeout_ms,
                                      AlterRequestOf(change))
      .status();
}

Status QuotaCalls::Preview(const QuotaView& change) const {
  v1::PreviewAlterQuotasRequest request;
  *request.mutable_change() = AlterRequestOf(change);
  return Ask<v1::PreviewResponse>(client.core(), CallKind::kQuick, timeout_ms, request).status();
}

}  // namespace jangada::client
