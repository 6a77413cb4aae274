// A collector of the errors in a .proto file. Protobuf 22 renamed the functions that it overrides.
// One thread at a time.
#pragma once

#include <google/protobuf/descriptor.h>
#include <google/protobuf/io/tokenizer.h>
#include <google/protobuf/stubs/common.h>

#include <string>

namespace jangada::compat {

/// Keeps the first error of the parser or of the pool.
class FirstProtoError final : public google::protobuf::io::ErrorCollector,
                              public google::protobuf::DescriptorPool::ErrorCollector {
 public:
#if GOOGLE_PROTOBUF_VERSION >= 4022000
  void RecordError(int line, int, absl::string_view message) override { Keep(line, message); }
  void RecordError(absl::string_view, absl::string_view element, const google::protobuf::Message*,
                   ErrorLocation, absl::string_view message) override {
    Keep(element, message);
  }
#else
  void AddError(int line, int, const std::string& message) override { Keep(line, message); }
  void AddError(const std::string&, const std::string& element, const google::protobuf::Message*,
                ErrorLocation, const std::string& message) override {
    Keep(element, message);
  }
#endif

  const std::string& text() const { return text_; }

 private:
  void Keep(int line, const auto& message) { Keep("line " + std::to_string(line + 1), message); }
  void Keep(const auto& place, const auto& message) {
    if (text_.empty()) text_ = std::string(place) + ": " + std::string(message);
  }

  std::string text_;
};

}  // namespace jangada::compat
