// The service Quotas: lists and changes the cluster's quotas.
#include <utility>
#include <vector>

#include "base/invalid.h"
#include "jangada/v1/preview.pb.h"
#include "jangada/v1/quota.grpc.pb.h"
#include "server/grpc/admin/unmatched_rules.h"
#include "server/grpc/services.h"
#include "server/quotas/quota_admin.h"

namespace jangada::server::grpc_api {
namespace {

void FillQuota(const quotas::Entity& entity, const quotas::Rates& rates, v1::Quota* quota) {
  if (entity.user) quota->set_user(*entity.user);
  if (entity.client_id) quota->set_client_id(*entity.client_id);
  if (rates.produce > 0) quota->set_produce_bytes_per_second(rates.produce);
  if (rates.fetch > 0) quota->set_fetch_bytes_per_second(rates.fetch);
}

quotas::Change QuotaChangeOf(const v1::Quota& quota) {
  quotas::Change change;
  if (quota.has_user()) change.entity.user = quota.user();
  if (quota.has_client_id()) change.entity.client_id = quota.client_id();
  if (quota.has_produce_bytes_per_second()) change.produce = quota.produce_bytes_per_second();
  if (quota.has_fetch_bytes_per_second()) change.fetch = quota.fetch_bytes_per_second();
  return change;
}

/// A quota that is stored may be changed, and any may be deleted.
Status CheckQuotasCanMatch(const GrpcServerOptions& options,
                           const std::vector<quotas::Change>& changes) {
  TRY(quotas::CheckChanges(changes));
  for (const quotas::Change& change : changes) {
    if (change.produce.value_or(0) == 0 && change.fetch.value_or(0) == 0) continue;
    std::string why = WhyQuotaIsUnmatched(change.entity, options.security);
    if (why.empty()) continue;
    TRY_ASSIGN(const auto stored, options.quota_admin->List());
    if (!quotas::OrEmpty(stored).rates.contains(change.entity)) return Invalid(std::move(why));
  }
  return {};
}

void ServeListQuotas(UnaryCall* call, const v1::ListQuotasRequest*,
                     v1::ListQuotasResponse* response) {
  const auto all = call->options().quota_admin->List();
  if (!all.ok()) return call->Fail(all.error());
  for (const auto& [entity, rates] : quotas::OrEmpty(*all).rates) {
    FillQuota(entity, rates, response->add_quotas());
  }
  call->Answer();
}

std::vector<quotas::Change> QuotaChangesOf(const v1::AlterQuotasRequest& request) {
  std::vector<quotas::Change> changes;
  changes.reserve(request.changes().size());
  for (const v1::Quota& quota : request.changes()) changes.push_back(QuotaChangeOf(quota));
  return changes;
}

void ServePreviewAlterQuotas(UnaryCall* call, const v1::PreviewAlterQuotasRequest* request,
                             v1::PreviewResponse*) {
  call->AnswerWith(CheckQuotasCanMatch(call->options(), QuotaChangesOf(request->change())));
}

void ServeAlterQuotas(UnaryCall* call, const v1::AlterQuotasRequest* request,
                      v1::AlterQuotasResponse*) {
  std::vector<quotas::Change> changes = QuotaChangesOf(*request);
  if (!call->Passes(CheckQuotasCanMatch(call->options(), changes))) return;
  call->options().quota_admin->Alter(call->admission().caller(), std::move(changes),
                                     AnswerTo(call));
}

}  // namespace

void AddQuotaService(Router& router) {
  router.AddService<v1::Quotas>();
  router.AddUnary(ServeListQuotas);
  router.AddUnary(ServeAlterQuotas);
  router.AddUnary(ServePreviewAlterQuotas);
}

}  // namespace jangada::server::grpc_api
