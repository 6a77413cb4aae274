// A node's background work on the files of its data folder: it saves notes, and scrubs the folder's
// own files together with the store's. Any thread.
#pragma once

#include "base/executor.h"
#include "server/node/upkeep/saved_note.h"
#include "server/node/upkeep/scrubber.h"
#include "storage/data_folder.h"
#include "storage/rocks/rocks_log_store.h"

namespace jangada::server {

/// The references outlive the tasks of `thread`, on which the folder is read and written.
SavedNote NoteIn(const storage::DataFolder& folder, const char* file, Executor& thread);

/// Its first step also mends the folder's own files.
ScrubFile ScrubOfFiles(const storage::DataFolder& folder, storage::RocksLogStore& store,
                       Executor& thread, Executor& reply_to);

}  // namespace jangada::server
