#include "server/kafka/share_sessions.h"

#include <algorithm>
#include <utility>

#include "base/troubles.h"
#include "server/kafka/protocol/messages/share_fields.h"

namespace jangada::server::kafka {
namespace {

constexpr troubles::Trouble kTooManyShareSessions = {
    .kind = "requests_refused",
    .what = "refused share sessions",
    .impact = "it serves 10,000 Kafka workers of queues already",
    .next = "run fewer, or add nodes"};

/// The same list, if the step changes nothing.
ShareSessions::Places PlacesAfter(const ShareSessions::Step& step, ShareSessions::Places before) {
  const auto is_known = [&before](const SharePlace& place) {
    return std::ranges::binary_search(*before, place);
  };
  if (step.forgotten.empty() && std::ranges::all_of(step.added, is_known)) return before;
  std::set<SharePlace> places(before->begin(), before->end());
  places.insert(step.added.begin(), step.added.end());
  for (const SharePlace& place : step.forgotten) places.erase(place);
  return std::make_shared<const std::vector<SharePlace>>(places.begin(), places.end());
}

}  // namespace

size_t ShareSessions::WeightOf(const Entry& entry) {
  constexpr size_t kPartitionsOfWeight = 64;
  return 1 + entry.places->size() / kPartitionsOfWeight;
}

ShareSessions::Entry ShareSessions::Remove(Entries::iterator place) {
  const auto keys = by_connection_.find(place->second.connection);
  keys->second.erase(place->first);
  if (keys->second.empty()) by_connection_.erase(keys);
  weights_.Remove(place->second.owner, WeightOf(place->second));
  return std::move(entries_.extract(place).mapped());
}

ShareSessions::Session ShareSessions::Take(const Step& step) {
  const std::lock_guard lock(mutex_);
  const auto found = entries_.find(step.key);
  Entry entry{.connection = step.connection, .owner = step.owner, .turn = opened_};
  if (step.epoch == kOpeningShareEpoch) {
    if (found != entries_.end()) Remove(found);
    entry.places = PlacesAfter(step, std::make_shared<const std::vector<SharePlace>>());
    ++opened_;
  } else if (found == entries_.end()) {
    return {Code::kShareSessionNotFound};
  } else if (step.epoch == kClosingShareEpoch) {
    return {.places = Remove(found).places};
  } else if (step.epoch != found->second.next_epoch) {
    return {Code::kInvalidShareSessionEpoch};
  } else {
    Entry& known = found->second;
    entry.places = PlacesAfter(step, known.places);
    entry.turn = ++known.turn;
    known.next_epoch = step.epoch % INT32_MAX + 1;
    if (entry.places == known.places && step.connection == known.connection) {
      return {.places = known.places, .turn = known.turn, .sessions = entries_.size()};
    }
    Remove(found);
  }
  if (weights_.RoomOf(entry.owner, kMaxSessions) < WeightOf(entry)) {
    troubles::Note(kTooManyShareSessions);
    return {Code::kShareSessionLimitReached};
  }
  entry.next_epoch = step.epoch % INT32_MAX + 1;
  weights_.Add(entry.owner, WeightOf(entry));
  by_connection_[entry.connection].insert(step.key);
  entries_.emplace(step.key, entry);
  return {.places = entry.places, .turn = entry.turn, .sessions = entries_.size()};
}

std::map<ShareSessions::Key, ShareSessions::Places> ShareSessions::CloseConnection(
    uint64_t connection) {
  const std::lock_guard lock(mutex_);
  std::map<Key, Places> closed;
  while (by_connection_.contains(connection)) {
    const Key key = *by_connection_.at(connection).begin();
    closed[key] = Remove(entries_.find(key)).places;
  }
  return closed;
}

}  // namespace jangada::server::kafka
