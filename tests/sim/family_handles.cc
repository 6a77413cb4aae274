#include "tests/sim/family_handles.h"

#include <rocksdb/env.h>

#include <vector>

#include "base/check.h"
#include "base/compat/rocksdb.h"

namespace jangada::sim {
namespace {

struct EmptyDatabase {
  EmptyDatabase() {
    rocksdb::Options options;
    options.env = rocksdb::NewMemEnv(rocksdb::Env::Default());
    options.create_if_missing = true;
    CHECK(rocksdb::DB::Open(options, "/simulated", &db).ok());
    for (const char* name : {"entries", "sparse", "meta"}) {
      CHECK(db->CreateColumnFamily(options, name, &handles.emplace_back()).ok());
      CHECK(handles.back()->GetID() == handles.size());
    }
  }

  compat::OpenedRocksDb db = nullptr;
  std::vector<rocksdb::ColumnFamilyHandle*> handles;
};

}  // namespace

rocksdb::ColumnFamilyHandle* FamilyHandle(uint32_t id) {
  static const auto* const database = new EmptyDatabase;
  return database->handles.at(id - 1);
}

}  // namespace jangada::sim
