#include "server/security/audit_log.h"

#include <algorithm>
#include <ctime>
#include <nlohmann/json.hpp>
#include <utility>

#include "base/cut_text.h"
#include "base/log.h"
#include "base/utf8.h"

namespace jangada::server::security {
namespace {

constexpr int64_t kSecondUs = 1'000'000;
constexpr size_t kMaxFieldBytes = 2'500;  // holds the longest ACL

/// audit.log -> audit.refused.log
std::string PathOf(const std::string& path, const std::string& kind) {
  const size_t dot = path.find_last_of("./");
  if (dot == std::string::npos || path[dot] == '/') return path + kind;
  return path.substr(0, dot) + kind + path.substr(dot);
}

/// Leaves out an empty value.
void AddField(std::string& line, std::string_view key, std::string_view value) {
  if (value.empty()) return;
  const nlohmann::json text = ToUtf8(CutText(std::string(value), kMaxFieldBytes));
  line += fmt::format(",\"{}\":{}", key,
                      text.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace));
}

/// As many as fit into a field's size, and then the number of the others.
void AddGroups(std::string& line, const Groups& groups) {
  if (!groups || groups->empty()) return;
  std::vector<std::string> shown;
  size_t bytes = 0;
  for (const std::string& group : *groups) {
    bytes += group.size() + 3;
    if (bytes > kMaxFieldBytes) break;
    shown.push_back(group);
  }
  line += ",\"groups\":" +
          nlohmann::json(shown).dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
  if (shown.size() < groups->size())
    line += fmt::format(",\"more_groups\":{}", groups->size() - shown.size());
}

bool MayHaveChanged(const Status& outcome) {
  return outcome.ok() || outcome.error().code == ErrorCode::kTimeout ||
         outcome.error().code == ErrorCode::kShuttingDown;
}

std::string_view OutcomeName(const Status& outcome) {
  if (outcome.ok()) return "ok";
  if (MayHaveChanged(outcome)) return "unknown";
  return outcome.error().code == ErrorCode::kPermissionDenied ? "denied" : "failed";
}

}  // namespace

AuditLog::AuditLog(const std::string& path, int64_t max_bytes, int32_t node_id, Executor& writer)
    : node_id_(node_id),
      writer_(writer),
      // Each file has a predecessor of its size.
      changes_{{.path = path, .max_bytes = max_bytes / 4, .sync = true}},
      access_{{.path = PathOf(path, ".access"), .max_bytes = max_bytes / 8, .sync = true}},
      refusals_{{.path = PathOf(path, ".refused"), .max_bytes = max_bytes / 8}} {}

AuditLog::~AuditLog() {
  Flush(changes_, /*report_drops=*/true);
  Flush(access_, /*report_drops=*/true);
  Flush(refusals_, /*report_drops=*/true);
}

Status AuditLog::Open() {
  std::string_view nothing;
  TRY(changes_.file.Append(nothing));
  // A node starts without this file, since its folder may let it write only the other two.
  if (const Status made = access_.file.Append(nothing); !made.ok())
    log::Error("{}", made.error().message);
  return refusals_.file.Append(nothing);
}

std::string AuditLog::BeginLine() const {
  const int64_t now_ms = writer_.WallNowMs();
  const std::time_t seconds = now_ms / 1000;
  std::tm utc{};
  gmtime_r(&seconds, &utc);
  return fmt::format(R"({{"time":"{:04}-{:02}-{:02}T{:02}:{:02}:{:02}.{:03}Z","node":{})",
                     utc.tm_year + 1900, utc.tm_mon + 1, utc.tm_mday, utc.tm_hour, utc.tm_min,
                     utc.tm_sec, now_ms % 1000, node_id_);
}

bool AuditLog::AdmitsRefusal(const std::string& host) {
  const std::lock_guard lock(mutex_);
  const int64_t second = writer_.NowUs() / kSecondUs;
  if (std::exchange(second_, second) != second) {
    refusals_in_all_ = 0;
    refusals_by_host_.clear();
  }
  if (refusals_in_all_ >= kMaxRefusals || ++refusals_by_host_[host] > kMaxRefusalsPerHost) {
    Drop(refusals_, 1);
    return false;
  }
  ++refusals_in_all_;
  return true;
}

int AuditLog::CountRoutine(const Caller& caller, const AuditEvent& event) {
  // A hash bounds the key, however long the names are.
  const std::string key =
      fmt::format("{} {:x} {:x}", caller.host, std::hash<std::string>()(caller.principal),
                  std::hash<std::string_view>()(event.resource));
  const std::lock_guard lock(mutex_);
  if (routines_.size() >= kMaxRoutines && !routines_.contains(key)) routines_.clear();
  Routine& routine = routines_[key];
  const int64_t now_us = writer_.NowUs();
  if (now_us - std::exchange(routine.last_us, now_us) >= kRoutinePauseUs) routine.count = 0;
  routine.count = std::min(routine.count, kMaxRoutineLines) + 1;
  return routine.count;
}

void AuditLog::Record(const Caller& caller, const AuditEvent& event, const Status& outcome) {
  const bool is_change = MayHaveChanged(outcome);
  if (!is_change && (event.routine || !AdmitsRefusal(caller.host))) return;
  const int in_a_row = event.routine ? CountRoutine(caller, event) : 0;
  if (in_a_row > kMaxRoutineLines) return;
  std::string line = BeginLine();
  AddField(line, "principal", caller.principal);
  AddGroups(line, caller.groups);
  AddField(line, "host", caller.host);
  AddField(line, "api", caller.api);
  AddField(line, "action", event.action);
  AddField(line, "resource_type", event.resource_type);
  AddField(line, "resource", event.resource);
  AddField(line, "detail", event.detail);
  AddField(line, "outcome", OutcomeName(outcome));
  if (!outcome.ok()) AddField(line, "reason", outcome.error().message);
  if (in_a_row == kMaxRoutineLines)
    AddField(line, "note", "further ones are left out until this client makes a pause");
  line += "}\n";

  const std::lock_guard lock(mutex_);
  Queue(is_change ? changes_ : refusals_, line);
  if (is_change && (event.resource_type == "user" || event.resource_type == "acl"))
    Queue(access_, line);
}

void AuditLog::Queue(Stream& stream, const std::string& line) {
  if (stream.queued.size() + line.size() > kMaxQueuedBytes) return Drop(stream, 1);
  if (stream.queued.empty())
    writer_.Post([this, &stream] { Flush(stream, /*report_drops=*/false); });
  stream.queued += line;
}

void AuditLog::Drop(Stream& stream, uint64_t lines) {
  dropped_ += lines;
  ReportLater(stream, lines);
}

void AuditLog::ReportLater(Stream& stream, uint64_t drops) {
  if (stream.unreported_drops == 0 && drops > 0) {
    writer_.Post([this, &stream] {
      writer_.After(kSecondUs, [this, &stream] { Flush(stream, /*report_drops=*/true); });
    });
  }
  stream.unreported_drops += drops;
}

void AuditLog::Flush(Stream& stream, bool report_drops) {
  std::unique_lock lock(mutex_);
  std::string lines = std::exchange(stream.queued, {});
  const uint64_t drops = report_drops ? std::exchange(stream.unreported_drops, 0) : 0;
  lock.unlock();
  if (drops > 0)
    lines += BeginLine() + fmt::format(R"(,"action":"LinesDropped","count":{}}})", drops) + "\n";
  if (lines.empty()) return;
  std::string_view unwritten = lines;
  const Status written = stream.file.Append(unwritten);
  if (written.ok()) return;
  if (complaints_.Note(stream.file.path, writer_.NowUs()) > 0) {
    log::Error("audit lines are lost reason=\"{}\"", written.error().message);
  }
  if (unwritten.empty()) return;
  const auto lost = static_cast<uint64_t>(std::ranges::count(unwritten, '\n'));
  lock.lock();
  Drop(stream, drops > 0 ? lost - 1 : lost);
  ReportLater(stream, drops);
}

}  // namespace jangada::server::security
