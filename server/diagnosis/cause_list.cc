#include "server/diagnosis/cause_list.h"

#include <algorithm>

#include "base/dates.h"
#include "base/text.h"

namespace jangada::diagnosis {
namespace {

constexpr size_t kMaxListed = 6;
/// An older time is shown with its date.
constexpr int64_t kRecentMs = int64_t{12} * 3'600'000;

std::string Expand(std::string text, bool plural, const Nodes& nodes) {
  for (size_t open = text.find('{'); open != std::string::npos; open = text.find('{', open)) {
    const size_t close = text.find('}', open);
    if (close == std::string::npos) break;
    std::string word = text.substr(open + 1, close - open - 1);
    if (word == "nodes") {
      word = Named(nodes);
    } else if (word == "id") {
      word = nodes.size() == 1 ? std::to_string(*nodes.begin()) : "ID";
    } else if (const size_t bar = word.find('|'); bar != std::string::npos) {
      word = plural ? word.substr(bar + 1) : word.substr(0, bar);
    }
    text.replace(open, close - open + 1, word);
    open += word.size();
  }
  return text;
}

}  // namespace

void CauseList::Add(const Finding& finding) {
  const auto expand = [&finding](const std::string& text) {
    return Expand(text, finding.nodes.size() != 1, finding.nodes);
  };
  v1::Cause& cause = causes_.emplace_back();
  cause.set_kind(finding.kind);
  cause.set_severity(finding.severity);
  cause.set_what(expand(finding.what));
  if (finding.for_ms >= 0) {
    cause.set_since_ms(now_ms_ - finding.for_ms);
    cause.set_what(cause.what() + " " + finding.preposition + " " + TimeAgo(finding.for_ms));
  }
  cause.set_impact(expand(finding.impact));
  cause.set_next(expand(finding.next));
  cause.set_text(cause.what() + (cause.impact().empty() ? "" : ": ") + cause.impact() + "; " +
                 cause.next());
  for (const int32_t node : finding.nodes) cause.add_node_ids(node);
  cause.set_partitions(finding.partitions);
  for (const std::string& topic : finding.topics) cause.add_topics(topic);
}

bool CauseList::IsHealthy() const {
  return std::ranges::all_of(
      causes_, [](const v1::Cause& cause) { return cause.severity() == v1::Cause::NOTICE; });
}

bool CauseList::Names(int32_t node) const {
  return std::ranges::any_of(causes_, [node](const v1::Cause& cause) {
    return std::ranges::count(cause.node_ids(), node) > 0;
  });
}

v1::GetStatusResponse CauseList::ToResponse() const {
  v1::GetStatusResponse response;
  response.set_time_ms(now_ms_);
  response.set_healthy(IsHealthy());
  for (const auto severity : {v1::Cause::CRITICAL, v1::Cause::WARNING, v1::Cause::NOTICE}) {
    for (const v1::Cause& cause : causes_) {
      if (cause.severity() == severity) *response.add_causes() = cause;
    }
  }
  return response;
}

std::string CauseList::TimeAgo(int64_t ago_ms) const {
  const int64_t shown_ms = now_ms_ - ago_ms + int64_t{60'000} * utc_offset_minutes_.value_or(0);
  return FormatUtc(ago_ms < kRecentMs ? "%H:%M" : "%Y-%m-%d %H:%M", shown_ms) +
         (utc_offset_minutes_ ? "" : " UTC");
}

std::string Shown(const std::string& name, size_t max_bytes) {
  std::string shown = name.substr(0, max_bytes);
  const auto is_odd = [](unsigned char c) {
    return c < ' ' || c > '~' || c == '{' || c == '|' || c == '}';
  };
  std::ranges::replace_if(shown, is_odd, '?');
  return name.size() > max_bytes ? shown + "..." : shown;
}

std::string Listed(std::vector<std::string> items) {
  if (items.size() > kMaxListed) {
    items[kMaxListed - 1] = std::to_string(items.size() - kMaxListed + 1) + " more";
    items.resize(kMaxListed);
  }
  std::string text;
  for (size_t i = 0; i < items.size(); ++i) {
    if (i > 0) text += i + 1 == items.size() ? " and " : ", ";
    text += items[i];
  }
  return text;
}

std::string Named(const Nodes& nodes) {
  std::vector<std::string> ids;
  for (const int32_t node : nodes) ids.push_back(std::to_string(node));
  return (nodes.size() == 1 ? "node " : "nodes ") + Listed(std::move(ids));
}

std::string Counted(int64_t count, const std::string& text) {
  return Grouped(count) + " " + Expand(text, count != 1, {});
}

}  // namespace jangada::diagnosis
