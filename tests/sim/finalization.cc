#include "tests/sim/finalization.h"

#include <utility>

#include "server/cluster/feature_level.h"
#include "tests/sim/choice.h"

namespace jangada::sim {

void FinalizeUpgrade(Cluster& cluster, Random random) {
  constexpr int64_t kPatienceUs = 2'000'000;
  constexpr int64_t kRetryUs = 50'000;
  if (cluster.Metadata()->feature_level >= server::kNewestFeatureLevel) return;
  const NodeId any = OneOf(cluster.ids(), random);
  cluster.client_network().Ask<uint32_t>(
      any, kPatienceUs,
      [](server::Broker& broker, Callback<Result<uint32_t>> reply) {
        broker.FinalizeUpgrade(std::move(reply));
      },
      [&cluster, random](const Result<uint32_t>&) {
        cluster.world().After(kRetryUs, [&cluster, random] { FinalizeUpgrade(cluster, random); });
      });
}

}  // namespace jangada::sim
