#include "server/controller/records_envelope.h"

#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>
#include <google/protobuf/message.h>
#include <google/protobuf/unknown_field_set.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "base/check.h"
#include "server/cluster/feature_level.h"

namespace jangada::server::record {
namespace {

/// Calls `visit(message, field)` for every field that is set, at any depth, and `enter(message)`
/// for `message` and every one in it.
template <class Enter, class Visit>
void Walk(const google::protobuf::Message& message, const Enter& enter, const Visit& visit) {
  enter(message);
  const google::protobuf::Reflection& reflection = *message.GetReflection();
  std::vector<const google::protobuf::FieldDescriptor*> fields;
  reflection.ListFields(message, &fields);
  for (const google::protobuf::FieldDescriptor* field : fields) {
    visit(message, *field);
    if (field->cpp_type() != google::protobuf::FieldDescriptor::CPPTYPE_MESSAGE) continue;
    if (!field->is_repeated()) {
      Walk(reflection.GetMessage(message, field), enter, visit);
      continue;
    }
    for (int i = 0; i < reflection.FieldSize(message, field); ++i) {
      Walk(reflection.GetRepeatedMessage(message, field, i), enter, visit);
    }
  }
}

/// Fields that this program doesn't know, at any depth: a later version wrote them with a meaning.
bool HasUnknownFields(const google::protobuf::Message& message) {
  bool found = false;
  Walk(
      message,
      [&found](const google::protobuf::Message& part) {
        found |= !part.GetReflection()->GetUnknownFields(part).empty();
      },
      [](const auto&, const auto&) {});
  return found;
}

}  // namespace

Bytes Serialize(const google::protobuf::Message& message) {
  std::string bytes;
  {
    google::protobuf::io::StringOutputStream stream(&bytes);
    google::protobuf::io::CodedOutputStream coded(&stream);
    coded.SetSerializationDeterministic(true);
    CHECK(message.SerializeToCodedStream(&coded));
  }
  return Bytes(std::move(bytes));
}

uint32_t LevelOf(const google::protobuf::Message& message) {
  uint32_t level = kFirstFeatureLevel;
  const auto raise = [&level](const google::protobuf::Message& part,
                              const google::protobuf::FieldDescriptor& field) {
    const bool is_number = !field.is_repeated() &&
                           field.cpp_type() == google::protobuf::FieldDescriptor::CPPTYPE_UINT32;
    const uint32_t value = is_number ? part.GetReflection()->GetUInt32(part, &field) : 0;
    level = std::max(level, LevelOfField(field.full_name(), value));
  };
  Walk(message, [](const auto&) {}, raise);
  return level;
}

Error Unsupported(const std::string& what) {
  return {ErrorCode::kUnsupportedVersion,
          what + "; a newer jangada-server wrote it: start this node with that version"};
}

Error Corrupt(const std::string& what) {
  return {ErrorCode::kDataCorrupt, what + " is damaged: it cannot be decoded"};
}

Status CheckShape(const google::protobuf::Message& message, const char* what, uint32_t version) {
  if (version == 0) return Corrupt(what);
  if (version > kNewestFeatureLevel) {
    return Unsupported(std::string(what) + " has feature level " + std::to_string(version) +
                       ", and this program knows levels up to " +
                       std::to_string(kNewestFeatureLevel));
  }
  if (HasUnknownFields(message)) {
    return Unsupported(std::string(what) + " has a field or a kind that this program doesn't know");
  }
  if (LevelOf(message) > version) return Corrupt(what);
  return {};
}

}  // namespace jangada::server::record
