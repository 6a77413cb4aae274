// Walks a message by reflection, and repairs its strings.
#include "server/grpc/call/repair_strings.h"

#include <string>
#include <vector>

#include "base/utf8.h"
#include "jangada/v1/log.pb.h"

namespace jangada::server::grpc_api {
namespace {

using google::protobuf::FieldDescriptor;
using google::protobuf::Message;
using google::protobuf::Reflection;

void RepairField(Message* message, const FieldDescriptor* field) {
  const Reflection& values = *message->GetReflection();
  std::string scratch;
  if (!field->is_repeated()) {
    const std::string& text = values.GetStringReference(*message, field, &scratch);
    if (!IsUtf8(text)) values.SetString(message, field, ToUtf8(text));
    return;
  }
  for (int i = 0; i < values.FieldSize(*message, field); ++i) {
    const std::string& text = values.GetRepeatedStringReference(*message, field, i, &scratch);
    if (!IsUtf8(text)) values.SetRepeatedString(message, field, i, ToUtf8(text));
  }
}

void AddChildren(Message* message, const FieldDescriptor* field, std::vector<Message*>* out) {
  const Reflection& values = *message->GetReflection();
  if (!field->is_repeated()) {
    if (values.HasField(*message, field)) out->push_back(values.MutableMessage(message, field));
    return;
  }
  for (int i = 0; i < values.FieldSize(*message, field); ++i) {
    out->push_back(values.MutableRepeatedMessage(message, field, i));
  }
}

}  // namespace

void RepairStrings(Message* message) {
  if (message->GetDescriptor()->file() == v1::FetchResponse::descriptor()->file()) return;
  std::vector<Message*> unvisited{message};
  while (!unvisited.empty()) {
    Message* const next = unvisited.back();
    unvisited.pop_back();
    const google::protobuf::Descriptor& type = *next->GetDescriptor();
    for (int i = 0; i < type.field_count(); ++i) {
      const FieldDescriptor* field = type.field(i);
      if (field->type() == FieldDescriptor::TYPE_STRING) RepairField(next, field);
      if (field->type() == FieldDescriptor::TYPE_MESSAGE) AddChildren(next, field, &unvisited);
    }
  }
}

}  // namespace jangada::server::grpc_api
