// What the requests about quotas share: Kafka's names for the types of entities and for the rates.
#pragma once

#include <string_view>

namespace jangada::server::kafka {

inline constexpr std::string_view kUserEntity = "user";
inline constexpr std::string_view kClientIdEntity = "client-id";
inline constexpr std::string_view kAddressEntity = "ip";

inline constexpr std::string_view kProduceRateKey = "producer_byte_rate";
inline constexpr std::string_view kFetchRateKey = "consumer_byte_rate";

}  // namespace jangada::server::kafka
