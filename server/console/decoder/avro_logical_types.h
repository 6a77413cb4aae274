// Avro's logical types as people write them: dates, times and decimals. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace jangada::server::console {

/// In ISO 8601. nullopt: `logical_type` is no date or time, or `count` is outside its range.
std::optional<std::string> AvroTimeText(std::string_view logical_type, int64_t count);

/// `bytes`: the unscaled number, in big-endian two's complement. nullopt: it is too long, or
/// `scale` is not valid.
std::optional<std::string> AvroDecimalText(std::string_view bytes, int64_t scale);

}  // namespace jangada::server::console
