#include "server/node/kafka_listeners.h"

#include <string>
#include <utility>

#include "base/log.h"
#include "server/config/security_config.h"

namespace jangada::server {
namespace {

const std::string& ProtocolOf(const Config& config, const std::string& name) {
  for (const Config::NamedListener& listener : config.kafka.listeners) {
    if (listener.name == name) return listener.protocol;
  }
  return config.kafka.protocol;
}

/// allow_anonymous, set for a PLAINTEXT listener inside, must not open a SASL_SSL one outside.
kafka::Login LoginOf(const Config& config, const std::string& protocol) {
  if (protocol.starts_with("SASL")) return kafka::Login::kSasl;
  if (!config.security.authentication) return kafka::Login::kNone;
  return config.allow_anonymous ? kafka::Login::kTransition : kafka::Login::kCertificateOrSasl;
}

}  // namespace

Status ListenForKafka(const Config& config, kafka::Listener& listener) {
  for (const KafkaListenerConfig& one : KafkaListeners(config)) {
    const bool is_default = one.name == kDefaultListenerName;
    const std::string& protocol = ProtocolOf(config, one.name);
    kafka::ListenerPolicy policy{.name = is_default ? "" : one.name,
                                 .advertised = one.advertised,
                                 .tls = one.tls.mode,
                                 .client_certificates = one.tls.client_certificates,
                                 .login = LoginOf(config, protocol),
                                 .session_lifetime_ms = config.security.session_lifetime_ms};
    if (one.sasl) policy.sasl_mechanisms = config.security.sasl_mechanisms;
    TRY(listener.Listen(one.listen, std::move(policy)));
    if (is_default) continue;
    log::Info("opened kafka listener name={} protocol={} address={} advertised={}", one.name,
              protocol, one.listen.ToString(), one.advertised.ToString());
  }
  return {};
}

}  // namespace jangada::server
