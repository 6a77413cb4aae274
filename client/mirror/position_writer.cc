#include "client/mirror/position_writer.h"

namespace jangada::client::mirror {
namespace {

bool Holds(const Positions& positions, const TopicPartition& where, const GroupPosition& position) {
  const auto found = positions.find(where);
  return found != positions.end() && found->second == position;
}

}  // namespace

Positions PositionWriter::Plan(const Positions& source, const Positions& here, bool renews) const {
  Positions planned;
  for (const auto& [where, position] : source) {
    const auto present = here.find(where);
    if (present != here.end() && present->second.is_mirrored) {
      if (present->second == position) continue;
    } else if (present != here.end()) {
      // Whoever has set a position back here wants it so, until the source moves.
      if (Holds(seen_, where, position)) continue;
      if (present->second.offset > position.offset && !Holds(written_, where, present->second))
        continue;
      if (present->second == position && !renews) continue;
    }
    planned[where] = position;
  }
  for (const auto& [where, position] : source) {
    if (renews && planned.empty() && Holds(here, where, position)) planned[where] = position;
  }
  return planned;
}

void PositionWriter::OnWritten(const Positions& source, const Positions& written) {
  seen_ = source;
  std::erase_if(written_, [&source](const auto& one) { return !source.contains(one.first); });
  for (const auto& [where, position] : written) written_[where] = position;
}

}  // namespace jangada::client::mirror
