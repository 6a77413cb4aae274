// Turns the configured Kafka listeners into ports with their policies. On the thread that starts
// the node.
#pragma once

#include "base/result.h"
#include "server/config/config.h"
#include "server/kafka/net/listener.h"

namespace jangada::server {

/// Takes kafka.listen and the addresses of kafka.listeners.
Status ListenForKafka(const Config& config, kafka::Listener& listener);

}  // namespace jangada::server
