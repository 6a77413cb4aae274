// Stores of the formats that are no longer written, from the archives in kept/. The RocksLogStore
// of 0.6.0 made them on RocksDB 7.8, with SmallOptions, RocksOptions::format and no disk id. They
// cannot be made again, so what the functions named here answer must not change.
//
//   format1-stopped   KeptEntries of groups 1 to 3, in tables and blob files; each has kKeptVote
//   format1-killed    the same, but entries from 15 on and then the votes are in the write-ahead
//   log format1-large     MakeEntries(1, 288, 1, 0, 1, 1 << 20) of kGroup, in blob files
//   format4-gaps      group 1: BusyStore::EntryOf(index, 8000) at 1 and 50, gaps 2-49 and 51-90
//   formatN-workload  N from 1 to 4: killed after kKeptSteps of the CrashWorkloads of groups 1 to 5
#pragma once

#include <array>
#include <cstdlib>
#include <filesystem>
#include <string>
#include <string_view>
#include <vector>

#include "tests/storage/rocks/busy_store_fixture.h"

namespace jangada::storage {

inline constexpr raft::Index kKeptEntries = 20;
inline constexpr raft::HardState kKeptVote{3, NodeId(2)};
inline constexpr int32_t kKeptSteps = 21;

/// What the values of group 1, 2 or 3 repeat.
inline std::string_view KeptText(GroupId group) {
  return std::array<std::string_view, 3>{"first", "second", "third"}.at(group.value() - 1);
}

inline std::vector<raft::Entry> KeptEntries(GroupId group) {
  constexpr std::array<size_t, 3> kValueBytes = {100, 1500, 30'000};
  std::vector<raft::Entry> entries;
  for (raft::Index index = 1; index <= kKeptEntries; ++index) {
    entries.push_back(BusyStore::EntryOf(index, kValueBytes.at(index % 3), KeptText(group)));
  }
  return entries;
}

/// Makes `path`, which must not exist, a copy of the store `name`.
inline void UnpackKeptStore(const std::string& name, const std::filesystem::path& path) {
  const std::string archive = name == "format1-large" ? "large.tar.xz" : "small.tar.xz";
  const std::string command = "cd '" + path.parent_path().string() +
                              "' && '" CMAKE_PROGRAM "' -E tar xf '" KEPT_STORES "/" + archive +
                              "' " + name;
  // NOLINTNEXTLINE(bugprone-command-processor): the tests choose all of its words.
  CHECK_MSG(std::system(command.c_str()) == 0, command);
  std::filesystem::rename(path.parent_path() / name, path);
}

}  // namespace jangada::storage
