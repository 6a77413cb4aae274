#include "server/monitoring/transaction_families.h"

#include <string>

namespace jangada::server {

void AddTransactionFamilies(const ReplicaTotals& replicas, bool per_partition,
                            std::vector<Family>& out) {
  using enum MetricType;
  constexpr double kMicrosPerSecond = 1e6;
  const auto add = [&out](MetricType type, const char* name, const char* help, auto value) {
    out.emplace_back(name, type, help).Add(static_cast<double>(value));
  };
  const ReplicaCounters& counters = replicas.counters;
  add(kGauge, "jangada_transactional_ids", "Transactional ids that this node coordinates.",
      replicas.transactional_ids);
  add(kGauge, "jangada_open_transactions",
      "Their transactions that are ongoing, or decided and not yet ended in every partition.",
      replicas.open_transactions);
  add(kGauge, "jangada_oldest_transaction_seconds",
      "For how long the oldest of those has been open; 0: there is none.",
      static_cast<double>(replicas.oldest_transaction_us) / kMicrosPerSecond);
  add(kCounter, "jangada_transactions_committed_total",
      "Transactions that coordinators here committed.", counters.transactions_committed);
  add(kCounter, "jangada_transactions_aborted_total",
      "Transactions that coordinators here aborted, for whatever reason.",
      counters.transactions_aborted);
  add(kCounter, "jangada_transactions_timed_out_total", "Of those: aborted by their time-out.",
      counters.transactions_timed_out);
  add(kCounter, "jangada_orphan_transactions_total",
      "Transactions that a partition led here aborted because no coordinator knew them.",
      counters.orphans_aborted);
  if (!per_partition) return;
  Family& stable = out.emplace_back("jangada_partition_last_stable_offset", kGauge,
                                    "Where readers of committed records stop: the first offset of "
                                    "the oldest open transaction, else the high watermark.");
  for (const PartitionGauges& one : replicas.partitions) {
    stable.Add({{"topic", one.topic}, {"partition", std::to_string(one.partition)}},
               static_cast<double>(one.last_stable_offset));
  }
}

}  // namespace jangada::server
