// What the patterns of a ConsumerGroup's members match. The group does not match them itself: it
// asks, and goes on with the former lists until it has the answer.
#include <utility>

#include "server/groups/consumer_group.h"
#include "server/groups/group_troubles.h"

namespace jangada::server::groups {

void ConsumerGroup::SetMatches(Member* member, const PatternMatch& match) {
  member->matched_version = match.metadata_version;
  TopicNames shared = match.topics == nullptr ? nullptr : matches_.Acquire(match.topics);
  if (shared != member->matches) targets_in_doubt_ = true;
  matches_.Release(std::exchange(member->matches, std::move(shared)));
}

/// For all members at once, so that a new topic is divided once.
std::vector<PatternQuery> ConsumerGroup::TakePatternQueries() {
  if (is_matching_ || !std::exchange(must_match_, false)) return {};
  std::set<std::pair<std::string_view, std::string_view>> asked;
  std::vector<PatternQuery> queries;
  for (const auto& [id, member] : members_) {
    const std::string& pattern = member.record.says.pattern;
    if (pattern.empty() || !member.viewer) continue;
    if (!asked.emplace(pattern, member.viewer->name).second) continue;
    queries.push_back({pattern, *member.viewer});
  }
  is_matching_ = !queries.empty();
  return queries;
}

/// Without room for the new lists the members keep the former ones: an error would end them.
void ConsumerGroup::OnMatched(const std::vector<PatternQuery>& queries,
                              const std::vector<PatternMatch>& matches, const Moment& now) {
  is_matching_ = false;
  std::map<std::pair<std::string_view, std::string_view>, PatternMatch> answers;
  std::map<TopicNames, TopicNames> shared;  // the group's own list for each of the answer
  const size_t bytes_before = matches_.bytes();
  size_t bytes_after = 0;
  for (size_t i = 0; i < queries.size(); ++i) {
    PatternMatch match = matches[i];
    if (match.topics == nullptr) continue;
    const auto [own, is_first] = shared.try_emplace(match.topics);
    if (is_first) {
      own->second = matches_.Acquire(match.topics);
      bytes_after += BytesOf(*match.topics);
    }
    match.topics = own->second;
    answers[{queries[i].pattern, queries[i].viewer.name}] = std::move(match);
  }
  const bool has_room = bytes_after <= bytes_before || (bytes_after - bytes_before <= now.room &&
                                                        bytes_ + bytes_after <= kMaxGroupBytes);
  if (!has_room) troubles::Note(kPatternsOutgrown);
  for (auto& [id, member] : members_) {
    if (!has_room || !member.viewer) continue;
    const auto answer = answers.find({member.record.says.pattern, member.viewer->name});
    if (answer != answers.end() && answer->second.metadata_version >= member.matched_version) {
      SetMatches(&member, answer->second);
    }
  }
  for (const auto& [answered, own] : shared) matches_.Release(own);
}

}  // namespace jangada::server::groups
