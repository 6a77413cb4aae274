#include "server/config/kafka_names.h"

namespace jangada::server {
namespace {

using enum KafkaName::Kind;

constexpr KafkaName kNames[] = {
    {"advertised.listeners", kOption, "kafka.advertised"},
    {"allow.everyone.if.no.acl.found", kOption, "security.allow_everyone_if_no_acl"},
    {"authorizer.class.name", kOption, "security.acls"},
    {"auto.create.topics.enable", kOption, "kafka.auto_create_topics"},
    {"broker.id", kOption, "node.id"},
    {"broker.rack", kOption, "node.rack"},
    {"connections.max.idle.ms", kOption, "kafka.idle_timeout_ms"},
    {"connections.max.reauth.ms", kOption, "security.session_lifetime_ms"},
    {"controller.quorum.bootstrap.servers", kOption, "cluster.seed_nodes"},
    {"controller.quorum.election.timeout.ms", kOption, "raft.election_timeout_ms"},
    {"controller.quorum.voters", kOption, "cluster.seed_nodes"},
    {"default.replication.factor", kOption, "kafka.default_replicas"},
    {"group.consumer.session.timeout.ms", kOption, "groups.consumer_session_timeout_ms"},
    {"group.initial.rebalance.delay.ms", kOption, "groups.initial_rebalance_delay_ms"},
    {"group.max.session.timeout.ms", kOption, "groups.max_session_timeout_ms"},
    {"group.max.size", kOption, "groups.max_members"},
    {"group.min.session.timeout.ms", kOption, "groups.min_session_timeout_ms"},
    {"listener.security.protocol.map", kOption, "kafka.listeners"},
    {"listeners", kOption, "kafka.listen"},
    {"log.dir", kOption, "data_dir"},
    {"log.dirs", kOption, "data_dir"},
    {"log.retention.hours", kOption, "topics.default_retention_ms"},
    {"log.retention.minutes", kOption, "topics.default_retention_ms"},
    {"log.retention.ms", kOption, "topics.default_retention_ms"},
    {"max.connections", kOption, "kafka.max_connections"},
    {"max.connections.per.ip", kOption, "kafka.max_connections_per_address"},
    {"num.io.threads", kOption, "shards"},
    {"num.network.threads", kOption, "shards"},
    {"num.partitions", kOption, "kafka.default_partitions"},
    {"offsets.retention.minutes", kOption, "groups.offsets_retention_minutes"},
    {"offsets.topic.num.partitions", kOption, "groups.partitions"},
    {"sasl.enabled.mechanisms", kOption, "security.sasl_mechanisms"},
    {"sasl.oauthbearer.expected.audience", kOption, "oidc.audience"},
    {"sasl.oauthbearer.expected.issuer", kOption, "oidc.issuer"},
    {"sasl.oauthbearer.jwks.endpoint.refresh.ms", kOption, "oidc.keys_refresh_ms"},
    {"sasl.oauthbearer.jwks.endpoint.url", kOption, "oidc.keys_url"},
    {"sasl.oauthbearer.sub.claim.name", kOption, "oidc.principal_claim"},
    {"socket.request.max.bytes", kOption, "kafka.max_request_bytes"},
    {"ssl.client.auth", kOption, "tls.client_certificates"},
    {"ssl.keystore.key", kOption, "tls.key_file"},
    {"ssl.keystore.location", kOption, "tls.certificate_file"},
    {"ssl.principal.mapping.rules", kOption, "security.principal_mapping_rules"},
    {"ssl.truststore.location", kOption, "tls.ca_file"},
    {"super.users", kOption, "security.super_users"},
    {"transaction.max.timeout.ms", kOption, "transactions.max_timeout_ms"},
    {"transaction.state.log.num.partitions", kOption, "transactions.partitions"},
    {"transactional.id.expiration.ms", kOption, "transactions.id_retention_minutes"},
    {"log.cleanup.policy", kTopicSetting, "cleanup.policy"},
    {"log.message.timestamp.after.max.ms", kTopicSetting, "message.timestamp.after.max.ms"},
    {"log.message.timestamp.before.max.ms", kTopicSetting, "message.timestamp.before.max.ms"},
    {"log.message.timestamp.type", kTopicSetting, "message.timestamp.type"},
    {"log.retention.bytes", kTopicSetting, "retention.bytes"},
    {"message.max.bytes", kTopicSetting, "max.message.bytes"},
    {"min.insync.replicas", kTopicSetting, "min.insync.replicas"},
    {"producer.id.expiration.ms", kTopicSetting, "producer.id.expiration.ms"},
    {"auto.leader.rebalance.enable", kNothing,
     "leadership always returns to the preferred replica"},
    {"controller.listener.names", kNothing, "nodes reach each other at peer.listen"},
    {"delete.topic.enable", kNothing, "topics can be deleted by whoever the ACLs allow"},
    {"inter.broker.listener.name", kNothing, "nodes reach each other at peer.listen"},
    {"log.flush.", kNothing, "every record is synced before it is acknowledged"},
    {"log.roll.", kNothing, "retention does not wait for segments"},
    {"log.segment.", kNothing, "retention does not wait for segments"},
    {"offsets.topic.replication.factor", kNothing,
     "the topic gets three replicas, and `jangada topic alter --replicas` changes that"},
    {"process.roles", kNothing, "every node is broker and controller"},
    {"transaction.state.log.", kNothing,
     "the topic gets three replicas, and `jangada topic alter --replicas` changes that"},
    {"unclean.leader.election.enable", kNothing,
     "only a replica with all committed records is elected"},
    {"zookeeper.", kNothing, "the nodes keep the metadata themselves"},
};

}  // namespace

std::span<const KafkaName> KafkaNames() { return kNames; }

std::string AdviceForKafkaName(std::string_view key) {
  for (const KafkaName& name : kNames) {
    if (name.kafka.ends_with('.') ? !key.starts_with(name.kafka) : key != name.kafka) continue;
    const std::string ours(name.ours);
    switch (name.kind) {
      case kOption: return "this is Kafka's name; here the option is " + ours;
      case kTopicSetting:
        return "this is Kafka's name; here it is a setting of each topic: `jangada topic alter "
               "TOPIC --set " +
               ours + "=VALUE`";
      case kNothing: return "this option of Kafka's is not needed here: " + ours;
    }
  }
  return {};
}

}  // namespace jangada::server
