#include "storage/rocks/space/damaged_stores.h"

#include <sys/stat.h>

#include <algorithm>
#include <filesystem>
#include <system_error>
#include <utility>

#include "storage/disk/blocks.h"

namespace jangada::storage {
namespace {

namespace fs = std::filesystem;

constexpr int64_t kRefreshUs = 1'000'000;

int64_t BytesUnder(const fs::path& folder) {
  std::error_code error;
  int64_t bytes = 0;
  for (fs::recursive_directory_iterator at(folder, error), end; !error && at != end;
       at.increment(error)) {
    struct stat file{};
    if (::stat(at->path().c_str(), &file) == 0) bytes += file.st_blocks * kStatBlock;
  }
  return bytes;
}

}  // namespace

DamagedStores::DamagedStores(const std::string& path, Executor& executor) : executor_(executor) {
  std::error_code error;
  for (fs::directory_iterator at(path, error), end; !error && at != end; at.increment(error)) {
    const std::string name = at->path().filename();
    constexpr std::string_view kPrefix = "db.damaged-";
    // Under any other name it is the operator's.
    if (name.starts_with(kPrefix) &&
        name.find_first_not_of("0123456789", kPrefix.size()) == std::string::npos) {
      stores_.push_back({at->path(), BytesUnder(at->path())});
    }
  }
  std::ranges::sort(stores_, {}, &DamagedStore::path);
  if (!stores_.empty()) executor_.Post([this] { KeepRefreshing(); });
}

std::vector<DamagedStore> DamagedStores::List() const {
  const std::lock_guard lock(mutex_);
  return stores_;
}

void DamagedStores::Refresh() {
  std::vector<DamagedStore> stores = List();
  std::erase_if(stores, [](const DamagedStore& store) {
    std::error_code error;
    return !fs::exists(store.path, error) && !error;
  });
  const std::lock_guard lock(mutex_);
  stores_ = std::move(stores);
}

void DamagedStores::KeepRefreshing() {
  Refresh();
  if (!List().empty()) executor_.After(kRefreshUs, [this] { KeepRefreshing(); });
}

void DamagedStores::Remove(Callback<Status> done) {
  executor_.Post([this, done = std::move(done)]() mutable {
    Status outcome;
    for (const DamagedStore& store : List()) {
      std::error_code error;
      fs::remove_all(store.path, error);
      if (!error) continue;
      outcome = Error{ErrorCode::kIoError, "cannot remove " + store.path + ": " + error.message()};
    }
    Refresh();
    done(std::move(outcome));
  });
}

}  // namespace jangada::storage
