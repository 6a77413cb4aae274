// The rows of the options for TLS, authentication and identity providers. Pure.
#include "server/config/config_rows.h"
#include "server/config/sizes.h"

namespace jangada::server {

std::vector<Option> TlsRows() {
  return {
      {"tls.dir", "path",
       "A directory with tls.crt, tls.key and ca.crt, as `jangada cert create` makes one for each "
       "node. New connections use changed files without a restart.",
       FIELD(tls.dir)},
      {"tls.certificate_file", "path",
       "The node's certificate and then its intermediates, in PEM; by default tls.crt in tls.dir.",
       FIELD(tls.certificate_file)},
      {"tls.key_file", "path",
       "Its private key, in PEM without a passphrase; by default tls.key in tls.dir.",
       FIELD(tls.key_file)},
      {"tls.ca_file", "path",
       "The authorities that sign the certificates of nodes and clients, in PEM; by default ca.crt "
       "in tls.dir.",
       FIELD(tls.ca_file)},
      OneOf({"tls.mode", "mode",
             "TLS between nodes, and the default of the other ports: off, transition (TLS and "
             "plaintext) or required. auto: required if the node has a certificate.",
             FIELD(tls.mode)},
            {"auto", "off", "transition", "required"}),
      OneOf({"tls.grpc_mode", "mode", "Of grpc.listen: transition or required. auto: as tls.mode.",
             FIELD(tls.grpc_mode)},
            {"auto", "transition", "required"}),
      OneOf({"tls.kafka_mode", "mode",
             "Of kafka.listen: off, transition or required. auto: as tls.mode.",
             FIELD(tls.kafka_mode)},
            {"auto", "off", "transition", "required"}),
      OneOf(
          {"tls.http_mode", "mode",
           "Of http.listen: off, transition or required. auto: as tls.mode.", FIELD(tls.http_mode)},
          {"auto", "off", "transition", "required"}),
      OneOf({"tls.client_certificates", "word",
             "Whether Kafka and gRPC clients show a certificate over TLS: none, requested or "
             "required.",
             FIELD(tls.client_certificates)},
            {"none", "requested", "required"}),
      OneOf({"tls.http_client_certificates", "word",
             "The same for the HTTP port: none or required.", FIELD(tls.http_client_certificates)},
            {"none", "required"}),
      {"tls.node_subjects", "list of subjects",
       "The subjects of the nodes' certificates, separated by semicolons; * stands for any text "
       "within one attribute. Whoever has such a certificate may do everything.",
       FIELD(tls.node_subjects)},
  };
}

std::vector<Option> SecurityRows() {
  return {
      {"security.authentication", "true or false",
       "Clients must authenticate, by password or by certificate. Needs the node's certificate.",
       FIELD(security.authentication)},
      {"security.acls", "true or false",
       "Clients may do only what an ACL allows; with false every client may do everything. Needs "
       "security.authentication, and must be set where that is on.",
       FIELD(security.acls)},
      {"security.super_users", "list of principals",
       "Who may do everything, separated by semicolons; by default the administrator of `jangada "
       "cert create`.",
       FIELD(security.super_users)},
      {"security.allow_everyone_if_no_acl", "true or false",
       "A resource without any ACL is open to every client that is let in.",
       FIELD(security.allow_everyone_if_no_acl)},
      OneOf({"security.sasl_mechanisms", "list of mechanisms",
             "The SASL mechanisms that Kafka clients may use. With oidc.issuer OAUTHBEARER is "
             "always among them.",
             FIELD(security.sasl_mechanisms)},
            {"SCRAM-SHA-256", "SCRAM-SHA-512", "PLAIN", "OAUTHBEARER"}),
      {"security.principal_mapping_rules", "rules",
       "How a certificate's subject becomes a user's name, as in Kafka's "
       "ssl.principal.mapping.rules. DEFAULT: the whole subject.",
       FIELD(security.principal_mapping_rules)},
      {"security.session_lifetime_ms", "ms",
       "A Kafka client that uses SASL must authenticate again within this time; 0 is never.",
       FIELD(security.session_lifetime_ms), 0, 8'760 * kHourMs},
      {"security.token_lifetime_ms", "ms",
       "How long the token is valid that a gRPC client gets for its password.",
       FIELD(security.token_lifetime_ms), 1'000, 24 * kHourMs},
      {"security.audit_file", "path",
       "The audit log. By default audit.log in data_dir if security.authentication is on, else "
       "none.",
       FIELD(security.audit_file)},
      {"security.audit_max_bytes", "bytes", "Bounds the audit log; its oldest lines are dropped.",
       FIELD(security.audit_max_bytes), 64 * kKiB, kTiB},
      {"allow_anonymous", "true or false",
       "Lets clients in that do not authenticate, as User:ANONYMOUS. A node that listens beyond "
       "loopback needs this or security.authentication.",
       FIELD(allow_anonymous)},
  };
}

std::vector<Option> OidcRows() {
  return {
      {"oidc.issuer", "URL",
       "An identity provider whose tokens name clients, exactly as the claim `iss` spells it. "
       "Needs security.authentication.",
       FIELD(oidc.issuer)},
      {"oidc.audience", "list of names",
       "A token's claim `aud` must hold one of these. Required with oidc.issuer.",
       FIELD(oidc.audience)},
      {"oidc.principal_claim", "claim", "The claim that names the client.",
       FIELD(oidc.principal_claim)},
      {"oidc.groups_claim", "claim",
       "The claim that lists its groups; dots lead into objects. Empty: tokens have no groups.",
       FIELD(oidc.groups_claim)},
      {"oidc.prefix", "name and colon",
       "Sets the provider's names apart from all others, as in User:oidc:alice and Group:oidc:ops. "
       "With `none` a token can name a local user.",
       FIELD(oidc.prefix)},
      {"oidc.keys_url", "URL",
       "Where the provider's keys are. By default its discovery document says so.",
       FIELD(oidc.keys_url)},
      {"oidc.keys_file", "path",
       "The provider's keys as a JWK set, for a node that cannot reach it.", FIELD(oidc.keys_file)},
      {"oidc.ca_file", "path",
       "The authorities of the provider's certificate. By default the system's.",
       FIELD(oidc.ca_file)},
      {"oidc.bearer_token_file", "path",
       "A token with which the node asks for the keys, as Kubernetes requires.",
       FIELD(oidc.bearer_token_file)},
      {"oidc.more_issuers", "list of {issuer, audience, prefix, ...}",
       "Up to seven further providers, each with the nine options above. On a command line: "
       "[{issuer: 'URL', audience: NAME, prefix: 'k8s:'}].",
       FIELD(oidc.more_issuers)},
      {"oidc.keys_refresh_ms", "ms",
       "How often keys are fetched, and so how long a withdrawn key is still accepted.",
       FIELD(oidc.keys_refresh_ms), 1'000, 24 * kHourMs},
      {"oidc.scopes", "words",
       "The scopes that the console and `jangada login` ask oidc.issuer for, separated by spaces.",
       FIELD(oidc.scopes)},
      {"oidc.cli_client_id", "name",
       "The public client at oidc.issuer as which `jangada login` acts.",
       FIELD(oidc.cli_client_id)},
      {"oidc.console_client_id", "name",
       "The client at oidc.issuer as which the console signs people in. Empty: it asks for a "
       "user's password.",
       FIELD(oidc.console_client_id)},
      {"oidc.console_client_secret_file", "path",
       "That client's secret, unless it is a public one.", FIELD(oidc.console_client_secret_file)},
      {"oidc.console_url", "URL",
       "Where browsers reach this node's console, if a proxy stands before it.",
       FIELD(oidc.console_url)},
  };
}

}  // namespace jangada::server
