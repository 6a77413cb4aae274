// Which positions of a source's group are written here. It decides by who owns each one: see "Who
// owns an offset" in docs/operate/mirroring.md. The owner is stored with the offset, so every
// mirroring process and `promote` decide alike. Pure.
#pragma once

#include "client/mirror/source/groups.h"

namespace jangada::client::mirror {

struct PositionPlan {
  Positions writes;  // the offset -1 deletes one
  Positions own;     // they belong to this cluster, and differ from the source's
};

/// Both have only positions in topics that are mirrored. If nothing else is to be written, and
/// `renews`, it is one unchanged position: its commit keeps an idle group from expiring here.
PositionPlan PlanPositions(const SourceGroup& source, const Positions& here, bool renews);

/// -1 where there is none.
int64_t OffsetIn(const Positions& positions, const TopicPartition& where);

}  // namespace jangada::client::mirror
