#include "server/node/checks/self_check.h"

#include <algorithm>
#include <utility>

#include "base/log.h"
#include "base/text.h"
#include "server/config/security_config.h"
#include "server/net/tls_context.h"
#include "server/node/checks/option_report.h"
#include "server/partition/refusing_topics.h"
#include "server/security/security.h"
#include "storage/rocks/rocks_log_store.h"

namespace jangada::server {
namespace {

using troubles::Severity;
using troubles::Trouble;

constexpr int64_t kLookEveryUs = 3'000'000;

constexpr char kSeeAudit[] = "its audit.refused.log says whose";
constexpr Trouble kFailedLogins = {.kind = "clients_refused",
                                   .severity = Severity::kNotice,
                                   .what = "refused wrong or missing credentials",
                                   .next = kSeeAudit};
constexpr Trouble kDenied = {.kind = "clients_refused",
                             .severity = Severity::kNotice,
                             .what = "refused requests that no ACL allows",
                             .next = kSeeAudit};
constexpr Trouble kFailedHandshakes = {.kind = "clients_refused",
                                       .severity = Severity::kNotice,
                                       .what = "had TLS handshakes fail",
                                       .next = "its log says why"};
constexpr Trouble kThrottledLogins = {.kind = "clients_refused",
                                      .what = "put off logins",
                                      .impact = "too many come, or fail, from one address",
                                      .next = kSeeAudit};
constexpr Trouble kAuditDropped = {.kind = "audit_lines_dropped",
                                   .what = "left lines out of its audit log",
                                   .impact = "they came too fast, or could not be written",
                                   .next = "read its log and the audit log"};

}  // namespace

SelfCheck::SelfCheck(Context context)
    : context_(std::move(context)), listeners_(ListenersOf(context_.config)) {
  thread_.Post([this] { Look(); });
}

void SelfCheck::OnCurrent() { OnConfig(*context_.services.running_config()); }

void SelfCheck::OnConfig(const Config& now) {
  auto options = SharedOptionsOf(now);
  const std::lock_guard lock(mutex_);
  shared_options_ = std::move(options);
}

SelfReport SelfCheck::Report() const {
  SelfReport report{.troubles = troubles::Recent(), .last_end = context_.runs.last_end()};
  const int64_t now_us = thread_.NowUs();
  if (std::optional fault = context_.runs.KeepsEnding((now_us - began_us_) / 1000)) {
    report.troubles.push_back(*std::move(fault));
  }
  const std::lock_guard lock(mutex_);
  for (const auto& [what, found] : found_) {
    if (!found.is_confirmed) continue;
    report.troubles.emplace_back(found.fault).for_ms = (now_us - found.since_us) / 1000;
  }
  report.shared_options = shared_options_;
  // Status would blame the addresses of a node that does not serve.
  if (!shared_options_.empty() && context_.services.CheckServing().ok()) {
    report.listeners = listeners_;
  }
  const std::vector<SeedNode>& seeds = context_.config.cluster.seed_nodes;
  report.is_only_seed_node = seeds.size() == 1 && seeds.front().node == context_.config.self() &&
                             !context_.config.cluster.founded;
  return report;
}

void SelfCheck::Look() {
  NoteRefusals();
  std::map<std::string, Found> found;
  for (troubles::Report& fault : FindFaults()) {
    // Only this thread changes found_.
    const auto known = found_.find(fault.what);
    const bool is_known = known != found_.end();
    if (is_known && !known->second.is_confirmed && fault.severity != Severity::kNotice) {
      log::Warn("this node has {}: {}; {}", fault.what, fault.impact, fault.next);
    }
    const std::string what = fault.what;
    found[what] = {std::move(fault), is_known ? known->second.since_us : thread_.NowUs(), is_known};
  }
  {
    const std::lock_guard lock(mutex_);
    found_ = std::move(found);
  }
  thread_.After(kLookEveryUs, [this] { Look(); });
}

footing::Faults SelfCheck::FindFaults() {
  const Config& config = context_.config;
  // Each look may meet another file that the store has just replaced.
  std::vector<std::string> missing = context_.store.MissingFiles();
  std::ranges::sort(missing);
  const std::vector<std::string> before = std::exchange(missing_, missing);
  std::erase_if(missing,
                [&](const auto& file) { return !std::ranges::binary_search(before, file); });
  footing::Faults faults = footing::CheckDataFolder(config.data_dir, folder_, std::move(missing));
  const auto add = [&faults](const footing::Faults& more) {
    faults.insert(faults.end(), more.begin(), more.end());
  };
  if (context_.services.upkeep().scrubber.state().damaged_files > 0) {
    faults.push_back(
        {.kind = "file_damaged",
         .what = "had a damaged file that it cannot repair",
         .impact = "its log names the file, and its next start may lose its store",
         .next =
             "do not restart it before each of its partitions, also those of __consumer_offsets, "
             "has two replicas on other nodes, and check its disk (dmesg, SMART)"});
  } else if (context_.store.cannot_compact()) {
    faults.push_back({.kind = "file_damaged",
                      .what = "had a damaged table that cannot be compacted",
                      .impact = "small records are no longer freed or erased",
                      .next = "run `jangada node scrub`; unless that warns of a restart, restart "
                              "one such node at a time, with room for a copy of its tables"});
  }
  add(footing::CheckLogs(config));
  add(footing::CheckResources(ReadControlGroup()));
  if (context_.load_config) add(footing::CheckNextStart(config, context_.load_config()));
  CheckOptions(faults);
  CheckTopics(faults);
  return faults;
}

void SelfCheck::CheckOptions(footing::Faults& faults) const {
  for (const std::string& warning : SecurityWarnings(context_.config)) {
    // The others tell of what an operator has chosen in so many words.
    if (!warning.starts_with("tls.node_subjects")) continue;
    const size_t advice = std::min(warning.rfind("; "), warning.size());
    faults.push_back({.kind = "guard_open",
                      .what = "had an unsafe or mistaken tls.node_subjects",
                      .impact = warning.substr(0, advice),
                      .next = "name the nodes' subjects in tls.node_subjects"});
  }
  const int64_t wanted = context_.services.running_config()->kafka.default_replicas;
  const ClusterMetadataPtr metadata = context_.services.broker().metadata();
  if (metadata->nodes.contains(context_.config.self()) && wanted > std::ssize(metadata->nodes)) {
    faults.push_back({.kind = "options_unfit",
                      .what = "had more kafka.default_replicas than there are nodes",
                      .impact = "Kafka clients cannot create topics with the default",
                      .next = "add nodes, or: jangada config set kafka.default_replicas=auto"});
  }
}

void SelfCheck::CheckTopics(footing::Faults& faults) const {
  for (const auto& [topic, why] : refusing_topics::List(context_.services.broker().DateMs())) {
    // With ACLs, not every reader of the status may know every topic.
    const bool is_named = !context_.config.security.acls;
    std::string reason = LowerCase(ErrorCodeName(why));
    std::ranges::replace(reason, '_', ' ');
    faults.push_back(
        {.kind = "topic_refuses",
         .what = "refused the last batches of " + (is_named ? "topic " + topic : "a topic"),
         .impact = reason,
         .next = "correct the producer, or the topic's settings: jangada topic describe " +
                 (is_named ? topic : "TOPIC")});
    if (!is_named) return;
  }
}

/// These parts count what they refuse anyway.
void SelfCheck::NoteRefusals() {
  const security::SecurityStats stats = context_.security.stats();
  uint64_t handshakes = 0;
  if (context_.tls != nullptr) {
    for (const auto& [port, count] : context_.tls->stats().failed_handshakes) handshakes += count;
  }
  for (const auto& [trouble, count] : {std::pair{&kFailedLogins, stats.failed_logins},
                                       {&kDenied, stats.denied_requests},
                                       {&kFailedHandshakes, handshakes},
                                       {&kThrottledLogins, stats.throttled_logins},
                                       {&kAuditDropped, stats.dropped_audit_lines}}) {
    if (std::exchange(refusals_[trouble], count) != count) troubles::Note(*trouble);
  }
}

}  // namespace jangada::server
