#include "server/monitoring/quota_families.h"

#include <map>
#include <string>
#include <utility>

#include "base/printable.h"

namespace jangada::server {
namespace {

double SecondsOfDebt(int64_t micros) { return static_cast<double>(micros) / 1e6; }

void AddThrottledClients(const std::vector<quotas::ThrottledAccount>& throttled,
                         std::vector<Family>& out) {
  // Different names can look alike as labels; the one that was throttled longest stands for all.
  std::map<Labels, const quotas::ThrottledAccount*> by_labels;
  for (const quotas::ThrottledAccount& one : throttled) {
    by_labels.try_emplace({{"direction", std::string(NameOf(one.direction))},
                           {"user", Printable(one.account.user.value_or(""))},
                           {"client_id", Printable(one.account.client_id.value_or(""))}},
                          &one);
  }
  Family seconds("jangada_quota_client_throttled_seconds_total", MetricType::kCounter,
                 "For how long a client that was throttled in the last minute was over its quota.");
  Family bytes("jangada_quota_client_bytes_total", MetricType::kCounter,
               "What was charged to the quota of such a client.");
  Family limit("jangada_quota_client_limit_bytes", MetricType::kGauge,
               "The quota of such a client, for each second.");
  for (const auto& [labels, one] : by_labels) {
    seconds.Add(labels, SecondsOfDebt(one->throttled_us));
    bytes.Add(labels, static_cast<double>(one->bytes));
    limit.Add(labels, static_cast<double>(one->bytes_per_second));
  }
  out.push_back(std::move(seconds));
  out.push_back(std::move(bytes));
  out.push_back(std::move(limit));
}

}  // namespace

void AddQuotaFamilies(const quotas::QuotaStats& stats, bool names_clients,
                      std::vector<Family>& out) {
  out.emplace_back("jangada_quotas", MetricType::kGauge,
                   "Quotas of the cluster: for users, client ids and defaults.")
      .Add(static_cast<double>(stats.quotas));
  Family requests("jangada_quota_throttled_requests_total", MetricType::kCounter,
                  "Requests and responses after which their client was over its quota.");
  Family seconds("jangada_quota_throttled_seconds_total", MetricType::kCounter,
                 "For how long clients were over their quotas, summed over the clients.");
  for (const quotas::Direction direction : quotas::kDirections) {
    const quotas::QuotaStats::Totals& totals = stats.totals.at(static_cast<size_t>(direction));
    const Labels labels = {{"direction", std::string(NameOf(direction))}};
    requests.Add(labels, static_cast<double>(totals.throttled_requests));
    seconds.Add(labels, SecondsOfDebt(totals.throttled_us));
  }
  out.push_back(std::move(requests));
  out.push_back(std::move(seconds));
  const std::vector<quotas::ThrottledAccount> nobody;
  AddThrottledClients(names_clients ? stats.throttled : nobody, out);
}

}  // namespace jangada::server
