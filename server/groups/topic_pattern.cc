#include "server/groups/topic_pattern.h"

#include <map>
#include <memory>
#include <utility>

#include "server/groups/client_pattern.h"
#include "server/groups/shared_topic_lists.h"

namespace jangada::server::groups {
namespace {

constexpr ClientPattern::Limits kTopicPatternLimits = {.bytes = 4'096, .program_size = 5'000};

PatternMatch MatchAllTopics(const std::string& text, const ClusterMetadata& metadata) {
  const ClientPattern pattern(text, kTopicPatternLimits);
  if (!pattern.fault().empty()) return {.fault = pattern.fault()};
  std::vector<std::string> names;
  for (const auto& [name, topic] : metadata.topics) {
    if (topic->kind == TopicKind::kRecords && pattern.Matches(name)) names.push_back(name);
  }
  return {.topics = std::make_shared<const std::vector<std::string>>(std::move(names)),
          .metadata_version = metadata.version};
}

}  // namespace

std::vector<PatternMatch> MatchPatterns(const std::vector<PatternQuery>& queries,
                                        const ClusterMetadata& metadata) {
  std::map<std::string, PatternMatch> by_pattern;
  SharedTopicLists lists;
  std::vector<PatternMatch> matches;
  for (const PatternQuery& query : queries) {
    const auto [all, is_first] = by_pattern.try_emplace(query.pattern);
    if (is_first) all->second = MatchAllTopics(query.pattern, metadata);
    PatternMatch& match = matches.emplace_back(all->second);
    if (match.topics == nullptr) continue;
    if (query.viewer.may_see) {
      auto seen = std::make_shared<std::vector<std::string>>(*match.topics);
      std::erase_if(*seen,
                    [&query](const std::string& name) { return !query.viewer.may_see(name); });
      match.topics = std::move(seen);
    }
    match.topics = lists.Acquire(match.topics);
  }
  return matches;
}

}  // namespace jangada::server::groups
