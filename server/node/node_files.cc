#include "server/node/node_files.h"

#include <string>
#include <utility>

#include "base/log.h"

namespace jangada::server {
namespace {

/// A failure must not keep the scrub from the store's files.
storage::FileScrub ScrubSideFiles(const storage::DataFolder& folder) {
  const Result<size_t> mended = folder.MendFiles();
  if (mended.ok()) return {.mended = *mended};
  log::Error("cannot repair a file error=\"{}\"", mended.error().message);
  return {.damaged = 1};
}

}  // namespace

SavedNote NoteIn(const storage::DataFolder& folder, const char* file, Executor& thread) {
  const auto save = [&folder, file, &thread](std::string bytes) {
    thread.Post([&folder, file, bytes = std::move(bytes)] {
      const Status saved = folder.SaveNote(file, bytes);
      if (saved.ok()) return;
      log::Warn("cannot save a file name={} error=\"{}\"", file, saved.error().message);
    });
  };
  return {.loaded = folder.LoadNote(file), .save = save};
}

ScrubFile ScrubOfFiles(const storage::DataFolder& folder, storage::RocksLogStore& store,
                       Executor& thread, Executor& reply_to) {
  using Found = Result<storage::FileScrub>;
  return [&folder, &store, &thread, &reply_to](uint64_t place, Callback<Found> done) {
    if (place != 0) return store.ScrubFile(place, reply_to, std::move(done));
    thread.Post([&folder, &store, &reply_to, done = std::move(done)]() mutable {
      auto add = [before = ScrubSideFiles(folder), done = std::move(done)](Found found) mutable {
        if (found.ok()) found->Add(before);
        done(std::move(found));
      };
      store.ScrubFile(0, reply_to, std::move(add));
    });
  };
}

}  // namespace jangada::server
