// Adds an unknown field without a copy of its bytes, which old and new versions of Protobuf do with
// different calls. Pure.
#pragma once

#include <google/protobuf/stubs/common.h>
#include <google/protobuf/unknown_field_set.h>

#include <string>
#include <utility>

namespace jangada::compat {

inline void AddUnknownBytes(google::protobuf::UnknownFieldSet& fields, int number,
                            std::string&& bytes) {
#if GOOGLE_PROTOBUF_VERSION >= 6030000
  fields.AddLengthDelimited(number, std::move(bytes));
#else
  *fields.AddLengthDelimited(number) = std::move(bytes);
#endif
}

}  // namespace jangada::compat
