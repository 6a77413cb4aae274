#include "server/node/identity/log_presence.h"

#include <filesystem>
#include <string>
#include <system_error>

#include "storage/rocks/rocks_log_store.h"

namespace jangada::server {

Status CheckLogPresence(const storage::DataFolder& folder) {
  const std::string log = folder.log_path();
  const Status checked =
      storage::CheckLogIsThere(folder.meta(), !storage::RocksLogStore::IsIn(log));
  std::error_code ignored;
  if (checked.ok() || !std::filesystem::exists(log + "/db/CURRENT", ignored)) return checked;
  // A copy that lacks the mark may lack the newest segment too, which only the mark would show.
  return Error{
      ErrorCode::kFailedPrecondition,
      log +
          "/synced is missing, but the log beside it is there; if this directory is a copy, "
          "complete it; if no other file is missing, create that one empty and start "
          "again: touch " +
          log + "/synced"};
}

}  // namespace jangada::server
