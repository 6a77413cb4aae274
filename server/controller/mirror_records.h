// Mirrors in the controller's records and checkpoints: the part of records.cc that concerns them.
// What no version wrote makes `*good` false. Pure; any thread.
#pragma once

#include "jangada/v1/controller_records.pb.h"
#include "server/controller/records.h"

namespace jangada::server::record {

void Write(const SetMirror& body, v1::controller::Command* out);
void WriteMirror(const MirrorState& state, v1::controller::Mirror* out);

SetMirror ReadSetMirror(const v1::controller::SetMirror& in, bool* good);
MirrorState ReadMirror(const v1::controller::Mirror& in, bool* good);

}  // namespace jangada::server::record
