// Frames of Kafka requests, for the targets that choose a key and a version and fuzz the body.
// Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "server/kafka/apis.h"
#include "server/kafka/protocol/frames.h"

namespace jangada::fuzz {

inline constexpr int32_t kCorrelationId = 7;

/// What was written, without the length before it.
inline std::string BytesOf(server::kafka::Writer& writer) {
  std::string all;
  for (const Bytes& part : writer.Finish()) all += part.view();
  return all.substr(sizeof(int32_t));
}

/// A request's head, and all that follows it.
inline std::string FrameOf(const server::kafka::Api& api, int16_t version, std::string_view body) {
  server::kafka::Writer writer;
  writer.WriteMessage(server::kafka::RequestHeader{
      .key = api.key, .version = version, .correlation_id = kCorrelationId, .client_id = "fuzz"});
  if (version >= api.flexible_since) writer.NoTags();
  return BytesOf(writer).append(body);
}

}  // namespace jangada::fuzz
