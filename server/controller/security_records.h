// Users and ACLs in the controller's records and checkpoints: the part of records.cc that concerns
// them. What no version wrote makes `*good` false. Pure; any thread.
#pragma once

#include <memory>

#include "jangada/v1/controller_records.pb.h"
#include "server/controller/records.h"

namespace jangada::server::record {

void Write(const AlterUser& body, v1::controller::Command* out);
void Write(const AlterAcls& body, v1::controller::Command* out);
void WriteSecurity(const security::SecurityState& state, v1::controller::Security* out);

AlterUser ReadAlterUser(const v1::controller::AlterUser& in, bool* good);
AlterAcls ReadAlterAcls(const v1::controller::AlterAcls& in, bool* good);
std::shared_ptr<const security::SecurityState> ReadSecurity(const v1::controller::Security& in,
                                                            bool* good);

}  // namespace jangada::server::record
