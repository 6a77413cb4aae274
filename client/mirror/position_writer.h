// Which positions of a source's group are written here. A group that has moved here is ahead of the
// source, and must not be set back: so a position is lowered only if a mirror wrote it. Of a queue,
// the node does not say that, and this process knows only what it wrote itself. Pure.
#pragma once

#include "client/mirror/source/groups.h"

namespace jangada::client::mirror {

class PositionWriter {
 public:
  /// Whether the source has changed since the last OnWritten.
  bool HasNews(const Positions& source) const { return source != seen_; }

  /// What is to be written. If that is nothing else, and `renews`, it is one unchanged position:
  /// its commit keeps an idle group from expiring here.
  Positions Plan(const Positions& source, const Positions& here, bool renews) const;
  void OnWritten(const Positions& source, const Positions& written);

 private:
  Positions seen_;
  Positions written_;
};

}  // namespace jangada::client::mirror
