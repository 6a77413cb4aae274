// The keys of a backup's objects. They never change silently: docs/internals/storage-format.md.
// Numbers have a fixed width, and dates count backwards, so that a listing begins with the newest.
// Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "base/uuid.h"
#include "server/bucket/chunk_index.h"

namespace jangada::server::bucket {

/// All keys of one backup begin with it.
std::string FolderOf(const Uuid& backup);

/// Holds the id of the cluster that owns the backup in that generation.
std::string OwnersFolder(const Uuid& backup);
std::string OwnerKey(const Uuid& backup, uint32_t generation);
std::optional<uint32_t> ParseOwnerKey(std::string_view key);

/// Of a folder "ID/GEN/", which holds the images and tails of one generation.
std::optional<uint32_t> ParseGenerationFolder(std::string_view folder);
std::string ImagesFolder(const Uuid& backup, uint32_t generation);
std::string TailsFolder(const Uuid& backup, uint32_t generation);
/// In either folder, the keys of objects up to that date sort behind this one, and later ones
/// before.
std::string KeyBefore(const std::string& folder, int64_t date_ms);

/// Stands for the writer in the key of an image's second copy. No node has this id.
inline constexpr NodeId kSecondCopy{0};

/// An image or a tail.
struct DatedKey {
  int64_t date_ms = 0;
  NodeId node;
  int64_t head_bytes = 0;  // of a tail's directory, or of the whole image

  std::string In(const std::string& folder) const;
  static std::optional<DatedKey> Parse(std::string_view key);
};

std::string ChunksFolder(const Uuid& backup);
std::string PartitionFolder(const Uuid& backup, const Uuid& topic, int32_t partition);
std::string ChunkKey(const std::string& partition_folder, const ChunkId& id);

struct ParsedChunkKey {
  Uuid topic;
  int32_t partition = 0;
  ChunkId id;
};
std::optional<ParsedChunkKey> ParseChunkKey(std::string_view key);

}  // namespace jangada::server::bucket
