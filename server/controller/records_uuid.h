// Reads the UUIDs in the controller's records and checkpoints. Pure; any thread.
#pragma once

#include <optional>
#include <vector>

#include "base/uuid.h"
#include "jangada/v1/controller_records.pb.h"

namespace jangada::server::record {

/// The zero UUID for an absent one. Bytes of another length make `*good` false.
inline Uuid ReadUuid(const v1::controller::Uuid& in, bool* good) {
  if (in.raw().empty()) return Uuid();
  const std::optional<Uuid> id = Uuid::FromRaw(in.raw());
  if (!id) *good = false;
  return id.value_or(Uuid());
}

inline std::vector<Uuid> ReadUuids(const auto& in, bool* good) {
  std::vector<Uuid> ids;
  ids.reserve(static_cast<size_t>(in.size()));
  for (const v1::controller::Uuid& id : in) ids.push_back(ReadUuid(id, good));
  return ids;
}

}  // namespace jangada::server::record
