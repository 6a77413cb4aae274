#include "server/config/security_config.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "base/loopback.h"
#include "base/subject_spelling.h"

namespace jangada::server {
namespace {

using Problems = std::vector<std::string>;

constexpr char kHowToClose[] =
    "make certificates with `jangada cert create` and add the three lines `tls.dir: "
    "/etc/jangada/tls`, `security.authentication: true` and `security.acls: true`, or, on a "
    "network that you trust, set `allow_anonymous: true`. In a container, use the variables "
    "JANGADA_SET_TLS_DIR, JANGADA_SET_SECURITY_AUTHENTICATION and JANGADA_SET_SECURITY_ACLS, or "
    "JANGADA_SET_ALLOW_ANONYMOUS=true.";

TlsMode ModeOf(const std::string& word, TlsMode automatic) {
  if (word == "auto") return automatic;
  if (word == "off") return TlsMode::kOff;
  return word == "transition" ? TlsMode::kTransition : TlsMode::kRequired;
}

ClientCertificates ClientCertificatesOf(const std::string& word) {
  if (word == "none") return ClientCertificates::kNone;
  return word == "requested" ? ClientCertificates::kRequested : ClientCertificates::kRequired;
}

bool NamesFiles(const Config::Tls& tls) {
  return !(tls.dir + tls.certificate_file + tls.key_file + tls.ca_file).empty();
}

KafkaListenerConfig Resolve(const Config& config, const std::string& name,
                            const Config::Listener& listener, const std::string& protocol) {
  const bool automatic = protocol == "auto";
  const TlsMode exact = protocol.ends_with("SSL") ? TlsMode::kRequired : TlsMode::kOff;
  return {.name = name,
          .listen = listener.listen,
          .advertised = listener.advertised.value_or(listener.listen),
          .tls = {automatic ? ModeOf(config.tls.kafka_mode, PeerTls(config).mode) : exact,
                  ClientCertificatesOf(config.tls.client_certificates)},
          .sasl = automatic ? config.security.authentication : protocol.starts_with("SASL")};
}

/// "grpc.listen: 0.0.0.0:7092 is ...": the first port that other machines reach. Empty: none.
std::string FirstExposure(const Config& config) {
  std::vector<std::pair<std::string, Endpoint>> ports = {{"grpc.listen", config.grpc.listen},
                                                         {"kafka.listen", config.kafka.listen},
                                                         {"peer.listen", config.peer.listen},
                                                         {"http.listen", config.http.listen}};
  for (const auto& listener : config.kafka.listeners)
    ports.emplace_back("kafka.listeners", listener.listen);
  for (const auto& [key, address] : ports) {
    if (IsLoopbackListenHost(address.host)) continue;
    return key + ": " + address.ToString() + " is open to other machines without authentication";
  }
  return "";
}

/// What lets strangers in, and how to mend it. Empty: nothing does.
std::string OpenPortSentence(const Config& config) {
  if (!config.security.authentication) {
    const std::string exposure = FirstExposure(config);
    return exposure.empty() ? "" : exposure + "; " + kHowToClose;
  }
  if (PeerTls(config).mode != TlsMode::kTransition || IsLoopbackListenHost(config.peer.listen.host))
    return "";
  return "tls.mode: in transition anyone who reaches " + config.peer.listen.ToString() +
         " can act as a node; set it to required, or add `allow_anonymous: true` until all nodes "
         "use TLS.";
}

void CheckFiles(Config& config, Problems& problems) {
  Config::Tls& tls = config.tls;
  if (!NamesFiles(tls)) {
    if (!UsesTls(config) && !config.security.authentication &&
        tls.client_certificates != "required")
      return;
    problems.push_back(
        "tls.dir: must be set, because TLS and authentication need the node's certificate; "
        "`jangada cert create` makes such a directory.");
    return;
  }
  struct File {
    const char* key;
    std::string& path;
    const char* name_in_dir;
  };
  for (const File& file : {File{"tls.certificate_file", tls.certificate_file, "tls.crt"},
                           File{"tls.key_file", tls.key_file, "tls.key"},
                           File{"tls.ca_file", tls.ca_file, "ca.crt"}}) {
    if (!file.path.empty()) continue;
    if (tls.dir.empty()) {
      problems.push_back(std::string(file.key) + ": must be set too, unless tls.dir is.");
    } else {
      file.path = tls.dir + (tls.dir.ends_with('/') ? "" : "/") + file.name_in_dir;
    }
  }
}

void CheckModes(const Config& config, Problems& problems) {
  const bool nodes_use_tls = PeerTls(config).mode != TlsMode::kOff;
  if (config.tls.mode == "off" &&
      (config.security.authentication || config.tls.grpc_mode != "auto")) {
    problems.push_back(
        "tls.mode: cannot be off with security.authentication or tls.grpc_mode, because nodes "
        "identify each other by certificate; set it to transition or required.");
  }
  if (nodes_use_tls && config.tls.node_subjects.empty()) {
    problems.push_back("tls.node_subjects: must list the subjects of the nodes' certificates.");
  }
  if (config.tls.kafka_mode != "auto" && config.kafka.protocol != "auto") {
    problems.push_back("tls.kafka_mode: kafka.protocol says this too; remove one of them.");
  }
  const PortTls http = HttpTls(config);
  if (http.client_certificates == ClientCertificates::kRequired && http.mode == TlsMode::kOff) {
    problems.push_back(
        "tls.http_client_certificates: needs TLS on the HTTP port; see tls.http_mode.");
  }
}

void CheckNames(const Config& config, Problems& problems) {
  const Config::Security& security = config.security;
  if (security.acls && !security.authentication) {
    problems.push_back(
        "security.acls: needs `security.authentication: true`, or no client has a name.");
  }
  for (const std::string& user : security.super_users) {
    if (user.starts_with("User:") && user != "User:" && user.rfind("User:") == 0) continue;
    if (user.starts_with("Group:") && !config.oidc.issuer.empty()) continue;  // see CheckOidc
    problems.push_back("security.super_users: '" + user +
                       "' is not one principal; write User:NAME, separate several by semicolons, "
                       "and put quotes around a name with commas.");
  }
  for (const KafkaListenerConfig& listener : KafkaListeners(config)) {
    const std::string which = listener.name == kDefaultListenerName
                                  ? "kafka.protocol: " + config.kafka.protocol
                                  : "kafka.listeners: " + listener.name;
    const bool by_certificate = listener.tls.mode != TlsMode::kOff &&
                                listener.tls.client_certificates != ClientCertificates::kNone;
    if (listener.sasl && !security.authentication) {
      problems.push_back(which + " uses SASL, which needs `security.authentication: true`.");
    } else if (security.authentication && !config.allow_anonymous && !listener.sasl &&
               !by_certificate) {
      problems.push_back(which +
                         " gives clients no way to authenticate; choose SASL_SSL, or add "
                         "`allow_anonymous: true`.");
    }
  }
}

/// Whether `pattern` asks for no text in any value, as "*" and "CN=*" do.
bool FitsEveryName(std::string_view pattern) {
  size_t literals = 0;  // since the last separator; those before a `=` are a keyword
  for (const char letter : pattern) {
    if ((letter == ',' || letter == '+') && literals > 0) return false;
    if (letter == '=') literals = 0;
    if (std::string_view("*=,+").find(letter) == std::string_view::npos) ++literals;
  }
  return literals == 0 && pattern.find('*') != std::string_view::npos;
}

void WarnOfSubjects(const Config& config, std::vector<std::string>& warnings) {
  for (const std::string& user : config.security.super_users) {
    if (const auto mistake = MisspelledSubject(user.substr(user.find(':') + 1))) {
      warnings.push_back("security.super_users: " + *mistake + ".");
    }
  }
  if (PeerTls(config).mode == TlsMode::kOff) return;
  for (const std::string& pattern : config.tls.node_subjects) {
    if (const auto mistake = MisspelledSubject(pattern)) {
      warnings.push_back("tls.node_subjects: " + *mistake + ".");
    } else if (FitsEveryName(pattern)) {
      warnings.push_back("tls.node_subjects: '" + pattern +
                         "' fits clients' certificates too, and makes each of them a node that may "
                         "do everything; name what only the nodes' subjects have, as in "
                         "CN=*,OU=jangada-nodes.");
    }
  }
}

}  // namespace

PortTls PeerTls(const Config& config) {
  return {ModeOf(config.tls.mode, NamesFiles(config.tls) ? TlsMode::kRequired : TlsMode::kOff),
          ClientCertificates::kRequired};
}

PortTls GrpcPortTls(const Config& config) {
  return {ModeOf(config.tls.grpc_mode, PeerTls(config).mode),
          ClientCertificatesOf(config.tls.client_certificates)};
}

PortTls HttpTls(const Config& config) {
  return {ModeOf(config.tls.http_mode, PeerTls(config).mode),
          ClientCertificatesOf(config.tls.http_client_certificates)};
}

std::vector<KafkaListenerConfig> KafkaListeners(const Config& config) {
  std::vector all = {Resolve(config, kDefaultListenerName, config.kafka, config.kafka.protocol)};
  for (const Config::NamedListener& listener : config.kafka.listeners) {
    all.push_back(Resolve(config, listener.name, listener, listener.protocol));
  }
  return all;
}

bool UsesTls(const Config& config) {
  const auto is_on = [](const PortTls& port) { return port.mode != TlsMode::kOff; };
  return is_on(GrpcPortTls(config)) || is_on(HttpTls(config)) ||
         std::ranges::any_of(KafkaListeners(config), is_on, &KafkaListenerConfig::tls);
}

void CheckSecurity(Config& config, bool acls_are_written, Problems& problems) {
  CheckFiles(config, problems);
  CheckModes(config, problems);
  CheckNames(config, problems);
  // Neither value is a safe default: false makes every user an administrator, and true locks out
  // the clients of a cluster that has no ACLs.
  if (config.security.authentication && !acls_are_written) {
    problems.emplace_back(
        "security.acls: must be set, because security.authentication is on. With `security.acls: "
        "true` clients may do only what an ACL allows. With false every client that authenticates "
        "may do everything, including setting other users' passwords; a node that has run without "
        "the option ran that way.");
  }
  if (config.allow_anonymous) return;
  if (std::string open = OpenPortSentence(config); !open.empty())
    problems.push_back(std::move(open));
}

std::vector<std::string> SecurityWarnings(const Config& config) {
  std::vector<std::string> warnings;
  if (config.allow_anonymous) {
    warnings.push_back(
        std::string("allow_anonymous: true, so anyone who reaches this node may ") +
        (config.security.acls ? "act as User:ANONYMOUS." : "read, write and delete everything."));
  } else if (config.security.authentication && !config.security.acls) {
    warnings.emplace_back(
        "security.acls: false, so every client that authenticates may do everything, including "
        "setting other users' passwords.");
  }
  if (PeerTls(config).mode == TlsMode::kTransition) {
    warnings.push_back(
        "tls.mode: transition also admits nodes without a certificate; set it to required once all "
        "nodes and clients use TLS.");
  }
  WarnOfSubjects(config, warnings);
  return warnings;
}

}  // namespace jangada::server
