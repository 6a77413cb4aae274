#include "server/groups/topic_pattern.h"

#include <re2/re2.h>

namespace jangada::server::groups {
namespace {

constexpr size_t kMaxPatternBytes = 4'096;
/// The time of a match grows with the size of the compiled program.
constexpr int kMaxProgramSize = 5'000;

}  // namespace

std::string FaultOfPattern(const std::string& pattern) {
  if (pattern.size() > kMaxPatternBytes) {
    return "The pattern has more than " + std::to_string(kMaxPatternBytes) + " bytes: shorten it.";
  }
  const RE2 compiled(pattern, RE2::Quiet);
  if (!compiled.ok()) return "RE2 cannot read the pattern: " + compiled.error();
  if (compiled.ProgramSize() > kMaxProgramSize) return "The pattern is too complex: simplify it.";
  return {};
}

std::vector<std::string> TopicsMatching(const std::string& pattern,
                                        const ClusterMetadata& metadata) {
  const RE2 compiled(pattern, RE2::Quiet);
  std::vector<std::string> names;
  for (const auto& [name, topic] : metadata.topics) {
    if (topic->kind == TopicKind::kRecords && RE2::FullMatch(name, compiled)) names.push_back(name);
  }
  return names;
}

}  // namespace jangada::server::groups
