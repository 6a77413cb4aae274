// Commands: the bytes of a std::variant of messages with Fields (fields.h) in a replicated log: a
// version, the place of the alternative, and its fields. Pure; any thread.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <variant>

#include "server/cluster/fields.h"

namespace jangada::server::fields {

inline constexpr uint8_t kCommandVersion = 1;

template <class Command>
Bytes EncodeCommand(const Command& command) {
  Writer writer;
  writer(kCommandVersion);
  writer(command.index());
  std::visit([&writer](const auto& body) { writer(body); }, command);
  return Bytes(std::move(writer.out));
}

inline Error UnreadableCommand(std::string_view log) {
  return {ErrorCode::kDataCorrupt, std::string(log) + " has a command that can't be read"};
}

template <class Command, size_t kKind = 0>
Result<Command> DecodeCommandOfKind(size_t kind, std::string_view bytes, std::string_view log) {
  if constexpr (kKind == std::variant_size_v<Command>) {
    return Error{
        ErrorCode::kUnsupportedVersion,
        std::string(log) +
            " has a command that this program does not know; run the version that wrote it"};
  } else {
    if (kind != kKind) return DecodeCommandOfKind<Command, kKind + 1>(kind, bytes, log);
    std::variant_alternative_t<kKind, Command> body;
    Reader reader(bytes);
    reader(body);
    if (!reader.AtEnd()) return UnreadableCommand(log);
    return Command(std::move(body));
  }
}

/// kUnsupportedVersion for a version or kind that this program doesn't know; kDataCorrupt for bytes
/// that no version wrote. `log` begins their sentences.
template <class Command>
Result<Command> DecodeCommand(std::string_view bytes, std::string_view log) {
  ByteReader in(bytes);
  const int64_t version = in.Varint();
  if (in.ok() && version != kCommandVersion) {
    return Error{ErrorCode::kUnsupportedVersion,
                 std::string(log) + " has a command of version " + std::to_string(version) +
                     ", which this program does not know; run the version that wrote it"};
  }
  const int64_t kind = in.Varint();
  if (!in.ok()) return UnreadableCommand(log);
  return DecodeCommandOfKind<Command>(static_cast<size_t>(kind), in.Take(in.remaining()), log);
}

}  // namespace jangada::server::fields
