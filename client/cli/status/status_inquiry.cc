#include "client/cli/status/status_inquiry.h"

#include <algorithm>
#include <ctime>
#include <future>
#include <map>
#include <set>
#include <thread>
#include <tuple>

#include "client/cli/output/output.h"
#include "client/core.h"
#include "client/waits.h"
#include "jangada/v1/status.pb.h"
#include "server/diagnosis/cause_list.h"
#include "server/diagnosis/diagnose.h"

namespace jangada::client {
namespace {

using diagnosis::Probe;

/// The greater, the more the node knows of its cluster.
auto RankOf(const v1::NodeReport& report) {
  const auto heard = std::ranges::count_if(
      report.members(), [](const auto& member) { return !member.has_unheard_for_ms(); });
  return std::tuple(!report.bootstrapping(), !report.has_thread_hung_for_ms(),
                    report.controller() != 0, !report.cluster_id().empty(), heard,
                    report.uptime_ms());
}

int32_t UtcOffsetMinutes() {
  const std::time_t now = WallNowUs() / 1'000'000;
  std::tm local{};
  localtime_r(&now, &local);
  return static_cast<int32_t>(local.tm_gmtoff / 60);
}

class Inquiry {
 public:
  Inquiry(Channels& channels, int64_t timeout_ms)
      : probe_ms_(std::max<int64_t>(timeout_ms / 5, 1)),
        end_us_(NowUs() + timeout_ms * 1000),
        channels_(channels) {}

  Result<InquiredStatus> Run(const std::vector<std::string>& bootstrap) {
    AskAll({bootstrap.begin(), bootstrap.end()});
    if (best_.empty()) {
      for (const auto& [address, refusal] : refusals_) TRY(refusal);
      std::map<std::string, v1::Reach> reaches;
      for (const auto& [address, probe] : probes_) reaches[address] = probe.caller_reach;
      return InquiredStatus{.causes = diagnosis::DiagnoseSilence(reaches, WallNowUs() / 1000)};
    }
    cluster_id_ = view().cluster_id();
    // Beside the other questions, since each of them may wait for a node that hangs.
    auto backup =
        std::async(std::launch::async, [this, address = best_] { return AskBackup(address); });
    std::set<std::string> others;
    for (const v1::NodeReport::Member& member : view().members()) {
      if (!ProbeOf(member).report) others.insert(member.grpc_address());
    }
    AskAll(others);
    v1::GetStatusResponse status = Diagnose();
    AddSecondCluster(status);
    InquiredStatus inquired{.causes = std::move(status), .backup = backup.get()};
    if (inquired.backup) AddRestore(*inquired.backup, inquired.causes);
    return inquired;
  }

 private:
  const v1::NodeReport& view() const { return *probes_.at(best_).report; }
  int64_t MsLeft() const { return std::max<int64_t>((end_us_ - NowUs()) / 1000, 1); }

  /// Side by side, those that were not asked yet.
  void AskAll(const std::set<std::string>& addresses) {
    std::vector<std::thread> threads;
    for (const std::string& address : addresses) {
      if (address.empty() || probes_.contains(address)) continue;
      threads.emplace_back([this, &address, &probe = probes_[address],
                            &refusal = refusals_[address]] { probe = Ask(address, &refusal); });
    }
    for (std::thread& thread : threads) thread.join();
    for (const auto& [address, probe] : probes_) {
      if (!probe.report) continue;
      if (!cluster_id_.empty() && probe.report->cluster_id() != cluster_id_) continue;
      if (best_.empty() || RankOf(*probe.report) > RankOf(view())) best_ = address;
    }
  }

  Probe Ask(const std::string& address, Status* refusal) {
    const Reply<v1::NodeReport> report =
        channels_.Call<v1::NodeReport>({address, probe_ms_}, v1::GetNodeReportRequest());
    if (report.ok()) return {.caller_reach = v1::REACH_ANSWERED, .report = report.value()};
    const Failure& failure = report.failure();
    // A node that has not loaded its users yet answers kUnavailable.
    const bool turned_away =
        failure.error.code == ErrorCode::kPermissionDenied ||
        failure.error.code == ErrorCode::kThrottled ||
        (failure.error.code == ErrorCode::kUnavailable && !failure.disconnected);
    if (!turned_away) return {.caller_reach = diagnosis::ReachOfFailure(failure.error.message)};
    *refusal = failure.error;
    return {.caller_reach = v1::REACH_ANSWERED};
  }

  std::optional<v1::DescribeBackupResponse> AskBackup(const std::string& address) {
    const auto backup = channels_.Call<v1::DescribeBackupResponse>({address, probe_ms_},
                                                                   v1::DescribeBackupRequest());
    if (!backup.ok() || backup.value().state() == v1::DescribeBackupResponse::OFF)
      return std::nullopt;
    return backup.value();
  }

  /// The member may have answered under another name, or at a new address.
  Probe ProbeOf(const v1::NodeReport::Member& member) const {
    for (const auto& [address, probe] : probes_) {
      if (!probe.report || probe.report->node_id() != member.node_id()) continue;
      const std::string& cluster_id = probe.report->cluster_id();
      if (cluster_id.empty() || cluster_id == cluster_id_ || address == member.grpc_address()) {
        return probe;
      }
    }
    const auto asked = probes_.find(member.grpc_address());
    if (asked == probes_.end()) return {};
    const bool another_node = asked->second.report.has_value();
    return {.caller_reach = another_node ? v1::REACH_REFUSED : asked->second.caller_reach};
  }

  v1::GetStatusResponse Diagnose() {
    diagnosis::Evidence evidence{
        .view = view(), .now_ms = WallNowUs() / 1000, .utc_offset_minutes = UtcOffsetMinutes()};
    v1::GetStatusRequest request;
    request.set_utc_offset_minutes(*evidence.utc_offset_minutes);
    for (const v1::NodeReport::Member& member : view().members()) {
      const Probe& probe = evidence.probes[member.node_id()] = ProbeOf(member);
      (*request.mutable_caller_reach())[member.node_id()] = probe.caller_reach;
    }
    if (!view().cluster_id().empty()) {  // else it knows no address to ask at
      const auto answer = channels_.Call<v1::GetStatusResponse>({best_, MsLeft()}, request);
      if (answer.ok()) return answer.value();
    }
    return diagnosis::Diagnose(evidence);
  }

  /// Only the caller knows which addresses it takes for one cluster, and it may reach a member's
  /// address that the other nodes do not.
  void AddSecondCluster(v1::GetStatusResponse& status) const {
    std::vector<std::string> strangers;
    std::set<std::string> cluster_ids = {cluster_id_};
    for (const auto& [address, probe] : probes_) {
      if (!probe.report || probe.report->cluster_id().empty() || cluster_id_.empty()) continue;
      const std::string& theirs = probe.report->cluster_id();
      const auto names_it = [&theirs](const v1::Cause& cause) {
        return cause.text().find(theirs) != std::string::npos;
      };
      if (theirs == cluster_id_ || std::ranges::any_of(status.causes(), names_it)) continue;
      // Behind a tunnel or a published port, a sound member's address may lead anywhere.
      const auto member =
          std::ranges::find(view().members(), address, &diagnosis::Member::grpc_address);
      if (member != view().members().end() && !member->has_unheard_for_ms()) continue;
      strangers.push_back(address);
      cluster_ids.insert(theirs);
    }
    if (strangers.empty()) return;
    diagnosis::CauseList first(status.time_ms(), std::nullopt);
    first.Add(
        {.kind = "second_cluster",
         .severity = v1::Cause::CRITICAL,
         .what = "another cluster answers at " + diagnosis::Listed(strangers) + " than at " + best_,
         .impact = "clients with these addresses may read and write in clusters " +
                   diagnosis::Listed({cluster_ids.begin(), cluster_ids.end()}),
         .next = "correct the addresses, or on a node that started empty: jangada node join MEMBER "
                 "--set-aside"});
    PutFirst(first, status);
  }

  /// These partitions have leaders, so the nodes' reports show nothing wrong with them.
  static void AddRestore(const v1::DescribeBackupResponse& backup, v1::GetStatusResponse& status) {
    const int32_t waiting = backup.partitions() - backup.restored_partitions();
    if (backup.state() != v1::DescribeBackupResponse::RESTORING || waiting <= 0) return;
    diagnosis::CauseList first(status.time_ms(), std::nullopt);
    first.Add({.kind = "restoring",
               .severity = v1::Cause::CRITICAL,
               .what = "the cluster is being restored from its bucket",
               .impact = "partitions serve no client until they are restored",
               .next = "wait, and see `jangada bucket status` if that takes long"});
    PutFirst(first, status);
  }

  /// REQUIRES: `first` has a critical cause.
  static void PutFirst(diagnosis::CauseList& first, v1::GetStatusResponse& status) {
    auto causes = first.ToResponse().causes();
    causes.MergeFrom(status.causes());
    status.mutable_causes()->Swap(&causes);
    status.set_healthy(false);
    status.mutable_summary()->replace(0, status.summary().find(':'), "failing");
  }

  const int64_t probe_ms_;
  const int64_t end_us_;
  Channels& channels_;
  std::map<std::string, Status> refusals_;  // by address
  std::map<std::string, Probe> probes_;     // by address
  std::string best_;                        // the address of the node that knows most; empty: none
  std::string cluster_id_;                  // of the best node among those that the caller named
};

}  // namespace

Result<InquiredStatus> InquireStatus(Client& client, int64_t timeout_ms) {
  Core& core = client.core();
  return Inquiry(core.channels, BoundedMs(timeout_ms)).Run(core.options.bootstrap);
}

}  // namespace jangada::client
