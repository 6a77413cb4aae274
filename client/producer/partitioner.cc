// The hashes of the partitioners.
#include "client/producer/partitioner.h"

#include <zlib.h>

#include <cstdlib>

#include "base/murmur2.h"

namespace jangada::client {
namespace {

/// Sarama takes the hash as a signed number, and drops the sign of the remainder.
int32_t PartitionByFnv1a(const std::string& key, int32_t partitions) {
  constexpr uint32_t kOffsetBasis = 0x811c9dc5;
  constexpr uint32_t kPrime = 0x01000193;
  uint32_t hash = kOffsetBasis;
  for (const char byte : key) hash = (hash ^ static_cast<uint8_t>(byte)) * kPrime;
  return std::abs(static_cast<int32_t>(hash) % partitions);
}

}  // namespace

std::optional<int32_t> PartitionByKey(Partitioner partitioner,
                                      const std::optional<std::string>& key, int32_t partitions) {
  if (!key.has_value()) return std::nullopt;
  if (partitioner == Partitioner::kMurmur2) return PartitionOfKey(*key, partitions);
  if (partitioner == Partitioner::kFnv1a) return PartitionByFnv1a(*key, partitions);
  if (key->empty()) return std::nullopt;
  const uLong hash = crc32_z(0, reinterpret_cast<const Bytef*>(key->data()), key->size());
  return static_cast<int32_t>(hash % static_cast<uLong>(partitions));
}

}  // namespace jangada::client
