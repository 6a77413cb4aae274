// Protobuf's JSON options, one of which Protobuf 26 renamed. Pure.
#pragma once

#include <google/protobuf/stubs/common.h>
#include <google/protobuf/util/json_util.h>

namespace jangada::compat {

/// Prints fields by their names in the .proto file, also those that have their default value.
inline google::protobuf::util::JsonPrintOptions JsonWithAllFields() {
  google::protobuf::util::JsonPrintOptions options;
#if GOOGLE_PROTOBUF_VERSION >= 5026000
  options.always_print_fields_with_no_presence = true;
#else
  options.always_print_primitive_fields = true;
#endif
  options.preserve_proto_field_names = true;
  return options;
}

}  // namespace jangada::compat
