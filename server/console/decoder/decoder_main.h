// The decoder process: a second process of the node's program, which turns Avro and Protobuf into
// JSON for the console. Schemas and values come from users, and the libraries that read them can be
// made to overflow the stack, fill the memory or loop. Here that ends only this process. It keeps
// nothing between requests, has one thread, and can open neither files nor sockets.
//
// Its standard input is a socket, to which it writes an empty line when it is ready. A request is
// its length in four bytes of the machine's order, and
//
//   {"format": "AVRO", "PROTOBUF" or "FIELD_NUMBERS", "values": [BASE64, ...],
//    "sources": [{"name": ..., "text": ...}, ...], "message": [INDEX, ...]}   (value_reader.h)
//
// The answer is a line for each value as soon as it is done, then an empty line. It leaves out the
// later values when it has become long or slow. A line is one of
//
//   {"json": TEXT, "type": NAME}
//   {"error": WHY}
//   {"error": WHY, "all": true}    which holds for all values, and is the only line
#pragma once

#include <string_view>

namespace jangada::server::console {

/// The only argument of the decoder process.
inline constexpr std::string_view kDecoderArgument = "--console-decoder";

/// Serves until the socket is closed. Returns the exit code.
int RunDecoder();

}  // namespace jangada::server::console
