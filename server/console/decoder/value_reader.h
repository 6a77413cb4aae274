// ValueReader: turns the bytes of a key or value into JSON for people. Its libraries may crash or
// run on for ever on what users wrote, so readers run only in the decoder process (decoder_main.h).
#pragma once

#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "base/result.h"
#include "server/console/decoder/json_writer.h"

namespace jangada::server::console {

class ValueReader {
 public:
  virtual ~ValueReader() = default;
  /// The full name of the values' type; empty if it has none.
  virtual std::string type_name() const = 0;
  /// Fails unless all of `bytes` is one value.
  virtual Status Read(std::string_view bytes, JsonWriter& out) = 0;
};

/// The text of a schema, and the name by which others import it.
struct SchemaSource {
  std::string name;
  std::string text;
};

// In `sources` a schema follows those that it refers to, and the values' own schema is the last.
// REQUIRES: !sources.empty()

Result<std::unique_ptr<ValueReader>> MakeAvroReader(std::span<const SchemaSource> sources);

/// `message`: the index of the values' type in its file, then of each nested type.
Result<std::unique_ptr<ValueReader>> MakeProtobufReader(std::span<const SchemaSource> sources,
                                                        std::span<const int> message);

/// For Protobuf without a schema.
std::unique_ptr<ValueReader> MakeFieldNumberReader();

inline Error BadSchema(const std::string& why) {
  return {ErrorCode::kInvalidArgument, "the schema cannot be read: " + why};
}

inline Error BadValue(const std::string& why) {
  return {ErrorCode::kCorruptRecord, "the bytes do not fit the schema: " + why};
}

}  // namespace jangada::server::console
