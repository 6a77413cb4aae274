#include "client/cli/parser/suggest.h"

#include <algorithm>

#include "base/text.h"

namespace jangada::client {
namespace {

/// What begins a candidate is a good guess from so many letters on.
constexpr size_t kPrefixLetters = 3;
/// A typo in every so many letters is believed, and at least one.
constexpr size_t kLettersPerTypo = 3;

}  // namespace

std::string ClosestTo(const std::string& word, const std::vector<std::string>& candidates) {
  std::string best;
  size_t best_distance = std::max<size_t>(1, word.size() / kLettersPerTypo) + 1;
  for (const std::string& candidate : candidates) {
    const size_t distance = EditDistance(word, candidate);
    if (distance < best_distance && distance < candidate.size()) {
      best = candidate;
      best_distance = distance;
    }
  }
  if (!best.empty() || word.size() < kPrefixLetters) return best;
  const auto found = std::find_if(candidates.begin(), candidates.end(),
                                  [&](const auto& whole) { return whole.starts_with(word); });
  return found == candidates.end() ? best : *found;
}

std::string DidYouMean(const std::string& word, const std::vector<std::string>& candidates,
                       const std::string& otherwise) {
  const std::string closest = ClosestTo(word, candidates);
  return closest.empty() ? otherwise : "; did you mean '" + closest + "'?";
}

}  // namespace jangada::client
