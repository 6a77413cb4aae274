// Protobuf by its field numbers, for values and fields that have no schema. The wire does not say
// what a field holds, so this guesses: text before a nested message before bytes, and integers as
// signed ones. Runs in the decoder process.
#pragma once

#include <google/protobuf/unknown_field_set.h>

#include "base/result.h"
#include "server/console/decoder/json_writer.h"

namespace jangada::server::console {

/// Writes members of the open object. A number that occurs several times gets an array.
Status PrintByNumbers(const google::protobuf::UnknownFieldSet& fields, JsonWriter& out);

}  // namespace jangada::server::console
