// What stands here for the options of a Kafka broker, for the message that refuses one. Pure.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

namespace jangada::server {

struct KafkaName {
  enum class Kind : uint8_t { kOption, kTopicSetting, kNothing };
  std::string_view kafka;  // one that ends with a dot stands for all that begin so
  Kind kind = Kind::kOption;
  std::string_view ours;  // the option or the setting; of kNothing, the reason
};

std::span<const KafkaName> KafkaNames();

/// "this is Kafka's name; here the option is kafka.default_partitions". Empty: `key` is not known
/// as an option of Kafka's.
std::string AdviceForKafkaName(std::string_view key);

}  // namespace jangada::server
