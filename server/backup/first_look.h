// FirstLook: what a cluster without a backup of its own finds in its bucket. So wrong options show
// before there is anything to upload, and an empty cluster learns that it may be about to be
// restored.
#pragma once

#include <optional>
#include <string>

#include "server/backup/context.h"

namespace jangada::server::backup {

class FirstLook {
 public:
  explicit FirstLook(const Context& context);

  /// Now and then, and when the metadata has changed.
  void Work();

  const std::string& problem() const { return problem_; }

 private:
  const Context& context_;
  bool is_looking_ = false;
  bool has_looked_ = false;
  std::optional<bool> has_found_;  // another cluster's backup
  std::string problem_;
};

}  // namespace jangada::server::backup
