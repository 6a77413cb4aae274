// Tails: the objects in which a node records, every few seconds, the state of the groups it leads.
// They are the commit points of the backup: a restore trusts no chunk that a tail does not name.
// The format never changes silently: docs/internals/storage-format.md. Pure.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "jangada/v1/bucket_objects.pb.h"
#include "raft/types.h"
#include "server/bucket/keys.h"
#include "storage/objects/object_store.h"

namespace jangada::server::backup {

using TailDirectory = v1::bucket::TailDirectory;

/// The node led the group in that term.
struct Claim {
  GroupId group;
  uint64_t term = 0;
  int64_t complete_ms = 0;  // the bucket has all that was acknowledged before; 0: not yet
};

/// REQUIRES: ascending groups.
void WriteClaims(const std::vector<Claim>& claims, int64_t date_ms, TailDirectory* directory);
std::vector<Claim> ReadClaims(const TailDirectory& directory, int64_t date_ms);

/// `head`: the first DatedKey::head_bytes of the tail. kDataCorrupt, kUnsupportedVersion.
Result<TailDirectory> DecodeDirectory(std::string_view head, const std::string& key);

/// A block of records, or of commits, within a tail.
struct BlockPlace {
  std::string key;
  storage::ByteRange range;
  uint32_t crc = 0;
  int64_t tail_ms = 0;
};
/// Of the note's piece, or without one of the tail's commits.
BlockPlace PlaceOf(const TailDirectory& directory, const TailDirectory::PartitionNote* note,
                   const bucket::DatedKey& name, std::string key);
/// kDataCorrupt.
Result<v1::bucket::PendingCommits> DecodeCommits(std::string_view block, const BlockPlace& place);

/// Calls `visit` for each note that has records, with their block as it is stored.
using PieceVisitor = std::function<void(const TailDirectory::PartitionNote&, const Bytes& block)>;
Status VisitPieces(const Bytes& tail, const bucket::DatedKey& name, const std::string& key,
                   const PieceVisitor& visit);

}  // namespace jangada::server::backup
