// The backup in the controller's records and checkpoints: the part of records.cc that concerns it.
// What no version wrote makes `*good` false. Pure; any thread.
#pragma once

#include "jangada/v1/controller_records.pb.h"
#include "server/controller/records.h"

namespace jangada::server::record {

void Write(const ChangeBackup& body, v1::controller::Command* out);
void WriteBackup(const BackupState& state, v1::controller::Backup* out);

ChangeBackup ReadChangeBackup(const v1::controller::ChangeBackup& in, bool* good);
BackupState ReadBackup(const v1::controller::Backup& in, bool* good);

}  // namespace jangada::server::record
