// RocksDB's slices as views, and the bound of a group's keys.
#pragma once

#include <rocksdb/slice.h>

#include <string_view>

#include "base/ids.h"

namespace jangada::storage {

inline std::string_view View(const rocksdb::Slice& slice) { return {slice.data(), slice.size()}; }

inline GroupId NextGroup(GroupId group) { return GroupId(group.value() + 1); }

}  // namespace jangada::storage
