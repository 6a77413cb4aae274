#include "server/node/adapters/local_sampler.h"

#include <ctime>
#include <utility>

#include "server/monitoring/process_stats.h"

namespace jangada::server {
namespace {

constexpr size_t kMaxLosses = 20;

}  // namespace

LocalSampler::LocalSampler(const Context& context)
    : context_(context), began_us_(NowUs()), restarted_(!context.identity.Get().IsEmpty()) {}

int64_t LocalSampler::NowUs() const { return context_.replicas.controller_host().shard().NowUs(); }

NodeSampler::Sample LocalSampler::Take() const {
  const LatencyCounts syncs = context_.store.stats().writer.sync;
  const storage::LogStore::Usage usage = context_.store.usage();
  const storage::DamageTable::Totals damage = context_.damage.totals();
  Sample sample{.uptime_ms = (NowUs() - began_us_) / 1000,
                .bootstrapping = context_.identity.Get().IsEmpty(),
                .restarted = restarted_,
                .disk_low = usage.disk_free_bytes / 2 < context_.store.min_free_bytes(),
                .syncs = syncs.count(),
                .sync_us = syncs.sum_us,
                .waiting_entries = damage.damaged - damage.lost,
                .repaired_entries = damage.repaired,
                .scrubbed_at_ms = context_.upkeep.scrubber.state().completed_at_ms,
                .erase = context_.upkeep.eraser.state(),
                .self = context_.self_check.Report()};
  for (const storage::DamagedStore& store : context_.store.damaged_stores()) {
    sample.damaged_store_bytes += store.bytes;
  }
  for (const storage::DamageTable::Loss& loss : context_.damage.Losses(kMaxLosses)) {
    sample.losses.push_back({loss.group, loss.base_offset, loss.end_offset, loss.records});
  }
  for (const auto& [id, peer] : context_.transport.stats().peers) {
    sample.peers[id] = {.connected = peer.connected > 0, .connections = peer.connections};
  }
  if (context_.tls != nullptr) {
    constexpr double kDayMs = 86'400'000;
    const TlsStats tls = context_.tls->stats();
    sample.certificate_left_ms = static_cast<int64_t>(tls.days_left.value() * kDayMs);
    sample.tls_files_refused = tls.files_refused;
  }
  return sample;
}

VitalSigns::Counters LocalSampler::CountVitals() const {
  const storage::StoreStats store = context_.store.stats();
  const TcpSegments segments = ReadTcpSegments();
  static_assert(CLOCKS_PER_SEC == 1'000'000);
  VitalSigns::Counters counters{
      .process_cpu_us = std::clock() / static_cast<int64_t>(context_.processors),
      .syncs = store.writer.sync,
      .reads = store.cold_read,
      .synced_bytes = store.writer.written_bytes,
      .tcp_segments = segments.sent,
      .tcp_resent = segments.resent};
  for (const auto& shard : context_.shards) counters.shards.push_back(shard->stats());
  return counters;
}

void LocalSampler::SendEcho(const VitalSigns::Echo& echo, Callback<int64_t, int64_t> done) const {
  context_.transport.Echo(
      echo.peer, echo.is_large, VitalSigns::kEchoTimeoutUs,
      [this, echo, sent_us = NowUs(), done = std::move(done)](const Result<Bytes>& answer) mutable {
        const int64_t now_us = NowUs();
        if (echo.is_steady) context_.on_steady_echo({echo.peer, sent_us, now_us, answer.ok()});
        if (!answer.ok() && answer.error().code != ErrorCode::kTimeout) return;
        done((now_us - began_us_) / 1000,
             answer.ok() ? now_us - sent_us : VitalSigns::kEchoTimeoutUs);
      });
}

void LocalSampler::CountTraffic(Callback<Traffic> done) const {
  context_.replicas.AskAllShards<ReplicaCounters>(
      [](ShardReplicas& host) { return host.stats(/*per_partition=*/false).counters; },
      [done = std::move(done)](const std::vector<ReplicaCounters>& shards) mutable {
        Traffic sum;
        for (const ReplicaCounters& counters : shards) {
          sum.produced_records += counters.appended_records;
          sum.produced_bytes += counters.appended_bytes;
          sum.fetched_bytes += counters.fetched_bytes;
        }
        done(sum);
      });
}

}  // namespace jangada::server
