#include "tests/sim/bucket/lost_objects.h"

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "base/log.h"
#include "server/bucket/keys.h"
#include "tests/sim/choice.h"

namespace jangada::sim {
namespace {

using server::bucket::DatedKey;

/// The newest first.
std::vector<DatedKey> NamesIn(const Objects& objects, const std::string& folder) {
  std::vector<DatedKey> names;
  for (auto at = objects.lower_bound(folder); at != objects.end() && at->first.starts_with(folder);
       ++at) {
    if (const std::optional<DatedKey> name = DatedKey::Parse(at->first)) names.push_back(*name);
  }
  return names;
}

}  // namespace

void LostObjects::Spoil(const std::string& key, size_t first_bytes, Rare counted) {
  const auto object = objects_.find(key);
  if (object == objects_.end() || !originals_.emplace(key, object->second).second) return;
  reached_.Count(counted);
  if (first_bytes == 0 || random_.Chance(1, 2)) {
    log::Warn("==== the bucket loses {}", key);
    objects_.erase(object);
    return;
  }
  log::Warn("==== the bucket damages {}", key);
  std::string bytes = object->second.ToString();
  char& byte = bytes[random_.Below(std::min(first_bytes, bytes.size()))];
  byte = static_cast<char>(byte ^ (1 << random_.Below(8)));
  object->second = Bytes(std::move(bytes));
}

void LostObjects::LoseChunk(const std::string& key) { Spoil(key, 0, Rare::kChunkLost); }

void LostObjects::LoseTail(const Uuid& backup, uint32_t generation) {
  constexpr size_t kNewest = 8;
  const std::string folder = server::bucket::TailsFolder(backup, generation);
  std::map<NodeId, int64_t> previous_ms;
  std::vector<DatedKey> named;
  for (const DatedKey& name : NamesIn(objects_, folder)) {
    const std::string key = name.In(folder);
    if (std::exchange(previous_ms[name.node], 0) == name.date_ms) named.push_back(name);
    if (named.size() == kNewest) break;
    if (Has(key)) continue;
    const std::string_view head =
        objects_.at(key).view().substr(0, static_cast<size_t>(name.head_bytes));
    previous_ms[name.node] = server::backup::DecodeDirectory(head, key).value().previous_ms();
  }
  if (named.empty()) return;
  const DatedKey name = OneOf(named, random_);
  Spoil(name.In(folder), static_cast<size_t>(name.head_bytes), Rare::kTailLost);
}

void LostObjects::LoseSpareObject(const Uuid& backup, uint32_t generation) {
  const std::string folder = server::bucket::ImagesFolder(backup, generation);
  const std::vector<DatedKey> images = NamesIn(objects_, folder);
  if (images.size() < 2 || images[0].date_ms != images[1].date_ms || Has(images[0].In(folder)) ||
      Has(images[1].In(folder))) {
    return;
  }
  if (random_.Chance(1, 2))
    return Spoil(images[random_.Below(2)].In(folder), SIZE_MAX, Rare::kImageLost);
  Spoil(server::bucket::OwnerKey(backup, generation), SIZE_MAX, Rare::kOwnerObjectLost);
}

bool LostObjects::HasTailOf(const server::backup::RestorePoint& point) const {
  const std::string folder =
      server::bucket::TailsFolder(point.query.backup, point.query.generation);
  const int64_t oldest_ms = point.reaches_floor ? point.floor_ms : 0;
  return std::ranges::any_of(NamesIn(originals_, folder), [&](const DatedKey& name) {
    return name.date_ms >= oldest_ms && name.date_ms <= point.query.until_ms;
  });
}

std::string LostObjects::WhyOwnerIsLost(const Uuid& backup, uint32_t generation) const {
  const std::string key = server::bucket::OwnerKey(backup, generation);
  if (!objects_.contains(key)) return "its owner object is missing";
  return Has(key) && objects_.at(key) != OriginalOf(key) ? "its owner object is damaged" : "";
}

}  // namespace jangada::sim
