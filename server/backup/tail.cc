#include "server/backup/tail.h"

#include <algorithm>
#include <utility>

#include "base/crc32c.h"
#include "server/bucket/envelope.h"

namespace jangada::server::backup {
namespace {

/// So that sums of sizes do not overflow.
bool HasPlausibleSize(const TailDirectory::Piece& piece) {
  return piece.bytes() >= 0 && piece.bytes() <= INT32_MAX;
}

}  // namespace

void WriteClaims(const std::vector<Claim>& claims, int64_t date_ms, TailDirectory* directory) {
  uint64_t last = 0;
  for (const Claim& claim : claims) {
    directory->add_group_steps(claim.group.value() - last);
    last = claim.group.value();
    directory->add_terms(claim.term);
    directory->add_behind_ms(
        claim.complete_ms == 0 ? -1 : std::max<int64_t>(0, date_ms - claim.complete_ms));
  }
}

std::vector<Claim> ReadClaims(const TailDirectory& directory, int64_t date_ms) {
  std::vector<Claim> claims;
  uint64_t group = 0;
  for (int i = 0; i < directory.group_steps_size(); ++i) {
    group += directory.group_steps(i);
    const int64_t behind_ms = directory.behind_ms(i);
    claims.push_back({GroupId(group), directory.terms(i), behind_ms < 0 ? 0 : date_ms - behind_ms});
  }
  return claims;
}

Result<TailDirectory> DecodeDirectory(std::string_view head, const std::string& key) {
  TRY_ASSIGN(const std::string_view contents, bucket::Unseal(head, key));
  TailDirectory directory;
  if (!directory.ParseFromArray(contents.data(), static_cast<int>(contents.size())) ||
      directory.terms_size() != directory.group_steps_size() ||
      directory.behind_ms_size() != directory.group_steps_size() ||
      !HasPlausibleSize(directory.commits()) ||
      !std::ranges::all_of(directory.partitions(), HasPlausibleSize,
                           &TailDirectory::PartitionNote::piece)) {
    return bucket::DamagedObject(key);
  }
  return directory;
}

BlockPlace PlaceOf(const TailDirectory& directory, const TailDirectory::PartitionNote* note,
                   const bucket::DatedKey& name, std::string key) {
  int64_t position = name.head_bytes;
  for (const TailDirectory::PartitionNote& before : directory.partitions()) {
    if (&before == note) break;
    position += before.piece().bytes();
  }
  const TailDirectory::Piece& piece = note != nullptr ? note->piece() : directory.commits();
  return {std::move(key), {position, piece.bytes()}, piece.crc(), name.date_ms};
}

Result<v1::bucket::PendingCommits> DecodeCommits(std::string_view block, const BlockPlace& place) {
  v1::bucket::PendingCommits commits;
  if (Crc32c(block) == place.crc &&
      commits.ParseFromArray(block.data(), static_cast<int>(block.size()))) {
    return commits;
  }
  return bucket::DamagedObject(place.key);
}

Status VisitPieces(const Bytes& tail, const bucket::DatedKey& name, const std::string& key,
                   const PieceVisitor& visit) {
  auto at = static_cast<size_t>(name.head_bytes);
  TRY_ASSIGN(const TailDirectory directory, DecodeDirectory(tail.view().substr(0, at), key));
  for (const TailDirectory::PartitionNote& note : directory.partitions()) {
    const auto bytes = static_cast<size_t>(note.piece().bytes());
    if (bytes == 0) continue;
    if (at > tail.size() || bytes > tail.size() - at) {
      return bucket::DamagedObject(key, "is too short");
    }
    visit(note, tail.Slice(at, bytes));
    at += bytes;
  }
  return {};
}

}  // namespace jangada::server::backup
