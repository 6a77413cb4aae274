// FieldPath: a field inside a protobuf message, such as "queries.topic", resolved once. It lets a
// table say where requests and responses name topics and groups. Immutable; any thread.
#pragma once

#include <google/protobuf/message.h>

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace jangada::server::grpc_api {

class FieldPath {
 public:
  using Message = google::protobuf::Message;

  FieldPath(const char* text = "") : text_(text) {}  // NOLINT(google-explicit-constructor)

  /// REQUIRES: the path is empty, or leads through messages of `type` to a string or an int32.
  void Resolve(const google::protobuf::Descriptor* type);

  bool empty() const { return text_.empty(); }

  /// Visits each value until one gives an error. Below a message that is absent there is none.
  Status ForEach(const Message& message,
                 const std::function<Status(const std::string&)>& visit) const;
  /// The last value; empty if there is none.
  std::string ValueIn(const Message& message) const;

  /// Of the list whose elements hold the field, keeps those that `keep` accepts, in their order.
  /// `keep` gets the field's value, and may change the element. A message that is in no list stays.
  void Retain(Message* message,
              const std::function<bool(const std::string&, Message*)>& keep) const;

 private:
  std::string_view text_;
  std::vector<const google::protobuf::FieldDescriptor*> fields_;
};

}  // namespace jangada::server::grpc_api
