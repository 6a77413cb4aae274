// ACLs as the messages of security.proto, for the calls that send them. Pure.
#pragma once

#include <vector>

#include "client/admin/security.h"
#include "jangada/v1/security.pb.h"

namespace jangada::client {

using AclMessages = google::protobuf::RepeatedPtrField<v1::Acl>;

/// REQUIRES: their words are those of the enums, or empty.
void WriteAcls(const std::vector<AclView>& acls, AclMessages* out);

}  // namespace jangada::client
