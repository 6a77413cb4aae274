// TrashAdmin: what an API asks about deleted topics (server/controller/trash.h). Any thread; `done`
// runs on an unspecified one. Errors: those of Broker's cluster calls, and of trash.proto.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/callback.h"
#include "base/result.h"
#include "server/cluster/cluster_metadata.h"

namespace jangada::server {

struct TrashContents {
  std::vector<std::shared_ptr<const TopicInfo>> topics;  // oldest first
  int64_t retention_ms = 0;                              // 0: deleted topics are erased at once
};

class TrashAdmin {
 public:
  virtual ~TrashAdmin() = default;
  virtual Result<TrashContents> ListTrash() const = 0;
  /// Without `id`: the only deleted topic of that name. Without `new_name` it keeps its name.
  virtual void UndeleteTopic(std::string name, std::optional<Uuid> id, std::string new_name,
                             Callback<Status> done) = 0;
  /// Without `id`: every deleted topic of that name.
  virtual void PurgeTopic(std::string name, std::optional<Uuid> id, Callback<Status> done) = 0;
  /// Deletes a live topic, bypassing the trash.
  virtual void EraseTopic(std::string name, Callback<Status> done) = 0;
};

}  // namespace jangada::server
