#include "server/grpc/admin/quota_service.h"

#include <utility>
#include <vector>

#include "jangada/v1/quota.grpc.pb.h"
#include "server/grpc/call/plain_call.h"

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

class QuotaService final : public v1::Quotas::CallbackService {
 public:
  QuotaService(Gate& gate, quotas::QuotaAdmin& admin) : gate_(gate), admin_(admin) {}

  grpc::ServerUnaryReactor* ListQuotas(grpc::CallbackServerContext* context,
                                       const v1::ListQuotasRequest* request,
                                       v1::ListQuotasResponse* response) override {
    return ServePlain(context, gate_, *request, response, [&](Callback<Status> answer) {
      const auto all = admin_.List();
      if (!all.ok()) return answer(all.error());
      for (const auto& [entity, rates] : quotas::OrEmpty(*all).rates) {
        FillQuota(entity, rates, response->add_quotas());
      }
      answer(Status());
    });
  }

  grpc::ServerUnaryReactor* AlterQuotas(grpc::CallbackServerContext* context,
                                        const v1::AlterQuotasRequest* request,
                                        v1::AlterQuotasResponse* response) override {
    const auto serve = [&](const Admission& admission, Callback<Status> answer) {
      std::vector<quotas::Change> changes;
      for (const v1::Quota& quota : request->changes()) changes.push_back(QuotaChangeOf(quota));
      admin_.Alter(admission.caller(), std::move(changes), std::move(answer));
    };
    return ServePlain(context, gate_, *request, response, serve);
  }

 private:
  Gate& gate_;
  quotas::QuotaAdmin& admin_;
};

}  // namespace

std::unique_ptr<grpc::Service> MakeQuotaService(Gate& gate, quotas::QuotaAdmin& admin) {
  return std::make_unique<QuotaService>(gate, admin);
}

}  // namespace jangada::server::grpc_api
