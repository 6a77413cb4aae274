// A build without Avro's C library says so where the console would show a decoded value.
#include "server/console/decoder/value_reader.h"

namespace jangada::server::console {

Result<std::unique_ptr<ValueReader>> MakeAvroReader(std::span<const SchemaSource> /*sources*/) {
  return BadSchema(
      "this jangada-server was built without Avro's C library; run a package of Jangada, or "
      "install that library with its headers and build again");
}

}  // namespace jangada::server::console
