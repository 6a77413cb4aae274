// What all records and checkpoints of the controller share, whatever they hold: deterministic
// bytes, and a version that is the feature level of their fields. Private to records.cc. Pure.
#pragma once

#include <cstdint>
#include <string>

#include "base/bytes.h"
#include "base/result.h"

namespace google::protobuf {
class Message;
}

namespace jangada::server::record {

/// Equal messages give equal bytes: maps are written in the order of their keys.
Bytes Serialize(const google::protobuf::Message& message);

/// The highest level in kNewFields of what is set in `message`; else kFirstFeatureLevel.
uint32_t LevelOf(const google::protobuf::Message& message);

/// Whether this program knows `version` and every field of `message`, which `what` names.
Status CheckShape(const google::protobuf::Message& message, const char* what, uint32_t version);

Error Unsupported(const std::string& what);
Error Corrupt(const std::string& what);

}  // namespace jangada::server::record
