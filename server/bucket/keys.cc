#include "server/bucket/keys.h"

#include <algorithm>
#include <charconv>
#include <vector>

namespace jangada::server::bucket {
namespace {

constexpr int64_t kLastDateMs = 99'999'999'999'999;
constexpr size_t kDateDigits = 14;
constexpr size_t kGenerationDigits = 6;

std::string Padded(uint64_t number, size_t digits) {
  const std::string text = std::to_string(number);
  return std::string(digits - std::min(digits, text.size()), '0') + text;
}

std::string Backwards(int64_t date_ms) {
  const int64_t date = std::clamp<int64_t>(date_ms, 0, kLastDateMs);
  return Padded(static_cast<uint64_t>(kLastDateMs - date), kDateDigits);
}

/// Cuts what follows the last '/' off `key`, and answers it.
std::string_view PopName(std::string_view* key) {
  const size_t slash = key->rfind('/');
  const std::string_view name = key->substr(slash + 1);
  *key = key->substr(0, slash == std::string_view::npos ? 0 : slash);
  return name;
}

/// "1-20-3"; empty for anything else.
std::vector<int64_t> NumbersIn(std::string_view name) {
  std::vector<int64_t> numbers;
  const char* const end = name.data() + name.size();
  for (const char* at = name.data();; ++at) {
    const auto [stop, error] = std::from_chars(at, end, numbers.emplace_back());
    if (error != std::errc() || numbers.back() < 0 || (stop != end && *stop != '-')) return {};
    if (stop == end) return numbers;
    at = stop;
  }
}

}  // namespace

std::string FolderOf(const Uuid& backup) { return backup.ToString() + "/"; }

std::string OwnersFolder(const Uuid& backup) { return FolderOf(backup) + "owners/"; }

std::string OwnerKey(const Uuid& backup, uint32_t generation) {
  return OwnersFolder(backup) + Padded(generation, kGenerationDigits);
}

std::optional<uint32_t> ParseOwnerKey(std::string_view key) {
  const std::vector<int64_t> numbers = NumbersIn(PopName(&key));
  if (numbers.size() != 1 || numbers[0] > UINT32_MAX) return std::nullopt;
  return static_cast<uint32_t>(numbers[0]);
}

std::optional<uint32_t> ParseGenerationFolder(std::string_view folder) {
  return folder.ends_with('/') ? ParseOwnerKey(folder.substr(0, folder.size() - 1)) : std::nullopt;
}

std::string ImagesFolder(const Uuid& backup, uint32_t generation) {
  return FolderOf(backup) + Padded(generation, kGenerationDigits) + "/images/";
}

std::string TailsFolder(const Uuid& backup, uint32_t generation) {
  return FolderOf(backup) + Padded(generation, kGenerationDigits) + "/tails/";
}

std::string KeyBefore(const std::string& folder, int64_t date_ms) {
  return folder + Backwards(date_ms);
}

std::string DatedKey::In(const std::string& folder) const {
  return KeyBefore(folder, date_ms) + "-" + std::to_string(node.value()) + "-" +
         std::to_string(head_bytes);
}

std::optional<DatedKey> DatedKey::Parse(std::string_view key) {
  const std::vector<int64_t> numbers = NumbersIn(PopName(&key));
  if (numbers.size() != 3 || numbers[2] == 0) return std::nullopt;
  if (numbers[0] > kLastDateMs || numbers[1] > INT32_MAX) return std::nullopt;
  return DatedKey{.date_ms = kLastDateMs - numbers[0],
                  .node = NodeId(static_cast<int32_t>(numbers[1])),
                  .head_bytes = numbers[2]};
}

std::string ChunksFolder(const Uuid& backup) { return FolderOf(backup) + "chunks/"; }

std::string PartitionFolder(const Uuid& backup, const Uuid& topic, int32_t partition) {
  return ChunksFolder(backup) + topic.ToString() + "/" + std::to_string(partition) + "/";
}

std::string ChunkKey(const std::string& partition_folder, const ChunkId& id) {
  return partition_folder + std::to_string(id.generation) + "-" + std::to_string(id.term) + "-" +
         std::to_string(id.serial) + "-" + std::to_string(id.date_ms);
}

std::optional<ParsedChunkKey> ParseChunkKey(std::string_view key) {
  const std::vector<int64_t> name = NumbersIn(PopName(&key));
  const std::vector<int64_t> partition = NumbersIn(PopName(&key));
  const std::optional<Uuid> topic = Uuid::Parse(PopName(&key));
  if (name.size() != 4 || partition.size() != 1 || !topic) return std::nullopt;
  if (name[0] > UINT32_MAX || partition[0] > INT32_MAX) return std::nullopt;
  return ParsedChunkKey{.topic = *topic,
                        .partition = static_cast<int32_t>(partition[0]),
                        .id = {.generation = static_cast<uint32_t>(name[0]),
                               .term = static_cast<uint64_t>(name[1]),
                               .serial = static_cast<uint64_t>(name[2]),
                               .date_ms = name[3]}};
}

}  // namespace jangada::server::bucket
