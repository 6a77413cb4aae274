#include "tests/server/broker/broker_interceptor.h"

namespace jangada::server::testing {
namespace {

std::string Name(const TopicPartition& where) {
  return where.topic + "/" + std::to_string(where.partition);
}

std::string Names(const std::vector<NodeId>& nodes) {
  std::string names;
  for (const NodeId node : nodes) names += " " + std::to_string(node.value());
  return names;
}

}  // namespace

// ---- what a test sets ----

void BrokerInterceptor::FailProduce(
    std::function<std::optional<Error>(const ProduceRequest&)> fail) {
  const std::lock_guard lock(mutex_);
  fail_produce_ = std::move(fail);
}

void BrokerInterceptor::AlterFetched(std::function<void(const FetchRequest&, FetchResult&)> alter) {
  const std::lock_guard lock(mutex_);
  alter_fetched_ = std::move(alter);
}

void BrokerInterceptor::ReleaseAnswers() {
  hold_ = false;
  thread_.Post([this] {
    std::unique_lock lock(mutex_);
    std::vector<Callback<>> held = std::exchange(held_, {});
    lock.unlock();
    for (Callback<>& answer : held) answer();
  });
}

void BrokerInterceptor::SetLeaderless(const TopicPartition& where, bool leaderless) {
  const std::lock_guard lock(mutex_);
  if (leaderless) {
    leaderless_.insert(where);
  } else {
    leaderless_.erase(where);
  }
}

void BrokerInterceptor::SetGrpcPort(NodeId node, uint16_t port) {
  const std::lock_guard lock(mutex_);
  grpc_ports_[node] = port;
  ports_of_ = nullptr;
}

void BrokerInterceptor::SetCondition(NodeId node, NodeCondition condition) {
  const std::lock_guard lock(mutex_);
  conditions_[node] = std::move(condition);
}

void BrokerInterceptor::SetUpgrade(UpgradeView view) {
  const std::lock_guard lock(mutex_);
  upgrade_ = std::move(view);
}

void BrokerInterceptor::SetInspected(std::optional<PartitionView> view) {
  const std::lock_guard lock(mutex_);
  inspected_ = std::move(view);
}

void BrokerInterceptor::SetKnownLeader(const TopicPartition& where,
                                       std::optional<KnownLeader> leader) {
  const std::lock_guard lock(mutex_);
  known_leaders_[where] = std::move(leader);
}

void BrokerInterceptor::SetDead(NodeId node) {
  const std::lock_guard lock(mutex_);
  dead_.insert(node);
}

void BrokerInterceptor::SetMetadata(ClusterMetadataPtr metadata) {
  const std::lock_guard lock(mutex_);
  metadata_ = std::move(metadata);
}

void BrokerInterceptor::FailAdmin(std::optional<Error> error) {
  const std::lock_guard lock(mutex_);
  fail_admin_ = std::move(error);
}

void BrokerInterceptor::SetLogDir(LogDirView view) {
  const std::lock_guard lock(mutex_);
  log_dir_ = std::move(view);
}

std::vector<std::string> BrokerInterceptor::admin_calls() const {
  const std::lock_guard lock(mutex_);
  return admin_calls_;
}

// ---- partitions ----

Error BrokerInterceptor::NotLed(const TopicPartition& where) {
  return {ErrorCode::kNotLeader, "Nobody leads " + Name(where) + "."};
}

bool BrokerInterceptor::IsLeaderless(const TopicPartition& where) const {
  const std::lock_guard lock(mutex_);
  return leaderless_.contains(where);
}

size_t BrokerInterceptor::held() {
  const std::lock_guard lock(mutex_);
  return held_.size();
}

/// Now, or once a test releases what is held.
void BrokerInterceptor::Answer(Callback<> answer) {
  {
    const std::lock_guard lock(mutex_);
    if (hold_) return held_.push_back(std::move(answer));
  }
  answer();
}

void BrokerInterceptor::Produce(ProduceRequest request, Callback<Result<ProduceResult>> done) {
  ++produces;
  produced_bytes += static_cast<int64_t>(request.batch.size());
  thread_.Post([this, request = std::move(request), done = std::move(done)]() mutable {
    auto answer = [this, done = std::move(done)](Result<ProduceResult> result) mutable {
      Answer([done = std::move(done), result = std::move(result)]() mutable {
        done(std::move(result));
      });
    };
    std::unique_lock lock(mutex_);
    const auto fail = fail_produce_;
    lock.unlock();
    const std::optional<Error> error = fail ? fail(request) : std::nullopt;
    if (error) return answer(*error);
    if (IsLeaderless(request.where)) return answer(NotLed(request.where));
    real_.Produce(std::move(request), std::move(answer));
  });
}

void BrokerInterceptor::Fetch(FetchRequest request, Callback<Result<FetchResult>> done) {
  ++fetches;
  if (request.max_wait_us > 5'000'000) ++long_fetches;
  if (IsLeaderless(request.where)) return done(NotLed(request.where));
  if (never_waits) request.max_wait_us = 0;
  std::unique_lock lock(mutex_);
  const auto alter = alter_fetched_;
  lock.unlock();
  real_.Fetch(request,
              [this, alter, request, done = std::move(done)](Result<FetchResult> fetched) mutable {
                if (alter && fetched.ok()) alter(request, *fetched);
                if (!holds_fetches_) return done(std::move(fetched));
                Answer([done = std::move(done), fetched = std::move(fetched)]() mutable {
                  done(std::move(fetched));
                });
              });
}

void BrokerInterceptor::ListOffset(TopicPartition where, int64_t timestamp_ms,
                                   Callback<Result<ListedOffset>> done) {
  if (IsLeaderless(where)) return done(NotLed(where));
  real_.ListOffset(std::move(where), timestamp_ms,
                   [this, done = std::move(done)](Result<ListedOffset> listed) mutable {
                     thread_.Post([this, done = std::move(done), listed]() mutable {
                       on_listed();
                       done(std::move(listed));
                     });
                   });
}

void BrokerInterceptor::InspectPartition(TopicPartition where,
                                         Callback<Result<PartitionView>> done) {
  std::unique_lock lock(mutex_);
  const std::optional<PartitionView> inspected = inspected_;
  lock.unlock();
  if (inspected) return done(*inspected);
  if (IsLeaderless(where)) return done(NotLed(where));
  if (knows_no_leaders_) return done(Error{ErrorCode::kUnavailable, "Nobody is known to lead it."});
  real_.InspectPartition(std::move(where), std::move(done));
}

// ---- what this node knows ----

ClusterMetadataPtr BrokerInterceptor::metadata() const {
  const std::lock_guard lock(mutex_);
  if (metadata_ != nullptr) return metadata_;
  const ClusterMetadataPtr real = real_.metadata();
  if (grpc_ports_.empty()) return real;
  if (ports_of_ != real) {
    auto with_ports = std::make_shared<ClusterMetadata>(*real);
    for (const auto& [node, port] : grpc_ports_) with_ports->nodes[node].grpc.port = port;
    ports_of_ = real;
    with_ports_ = std::move(with_ports);
  }
  return with_ports_;
}

std::optional<KnownLeader> BrokerInterceptor::KnownLeaderOf(const TopicPartition& where) const {
  if (knows_no_leaders_) return std::nullopt;
  {
    const std::lock_guard lock(mutex_);
    if (leaderless_.contains(where)) return std::nullopt;
    const auto set = known_leaders_.find(where);
    if (set != known_leaders_.end()) return set->second;
  }
  return real_.KnownLeaderOf(where);
}

std::vector<NodeId> BrokerInterceptor::LiveNodes() const {
  std::vector<NodeId> live = real_.LiveNodes();
  const std::lock_guard lock(mutex_);
  std::erase_if(live, [this](NodeId node) { return dead_.contains(node); });
  return live;
}

std::map<NodeId, NodeView> BrokerInterceptor::Nodes() const {
  std::map<NodeId, NodeView> nodes = real_.Nodes();
  const std::lock_guard lock(mutex_);
  for (const NodeId node : dead_) nodes[node].live = false;
  for (const auto& [node, condition] : conditions_) nodes[node].condition = condition;
  return nodes;
}

UpgradeView BrokerInterceptor::Upgrade() const {
  {
    const std::lock_guard lock(mutex_);
    if (upgrade_) return *upgrade_;
  }
  return real_.Upgrade();
}

LogDirView BrokerInterceptor::LogDir() const {
  {
    const std::lock_guard lock(mutex_);
    if (log_dir_) return *log_dir_;
  }
  return real_.LogDir();
}

// ---- what changes the cluster ----

template <class T>
bool BrokerInterceptor::Fails(std::string call, Callback<T>& done) {
  std::unique_lock lock(mutex_);
  admin_calls_.push_back(std::move(call));
  const std::optional<Error> error = fail_admin_;
  if (!error && knows_no_leaders_) {
    held_.push_back([done = std::move(done)]() mutable {
      done(Error{ErrorCode::kUnavailable, "No controller is known."});
    });
    return true;
  }
  lock.unlock();
  if (error) done(*error);
  return error.has_value();
}

void BrokerInterceptor::HandOver(TopicPartition where, NodeId to, Callback<Status> done) {
  if (Fails("HandOver " + Name(where) + Names({to}), done)) return;
  real_.HandOver(std::move(where), to, std::move(done));
}

void BrokerInterceptor::CreateTopic(server::CreateTopic request, Callback<Result<Uuid>> done) {
  std::string call = "CreateTopic " + request.name + " " + std::to_string(request.partitions) +
                     "x" + std::to_string(request.replication_factor);
  for (const auto& [key, value] : request.configs) call += " " + key + "=" + value;
  for (const auto& replicas : request.assignment) call += " [" + Names(replicas) + " ]";
  if (Fails(std::move(call), done)) return;
  real_.CreateTopic(std::move(request), std::move(done));
}

void BrokerInterceptor::DeleteTopic(std::string name, Callback<Status> done) {
  if (Fails("DeleteTopic " + name, done)) return;
  real_.DeleteTopic(std::move(name), std::move(done));
}

void BrokerInterceptor::CreatePartitions(NewPartitions request, Callback<Status> done) {
  std::string call = "CreatePartitions " + request.topic + " " + std::to_string(request.total);
  for (const std::vector<NodeId>& replicas : request.assignment) call += " at" + Names(replicas);
  if (Fails(std::move(call), done)) return;
  real_.CreatePartitions(std::move(request), std::move(done));
}

void BrokerInterceptor::AlterTopicConfigs(std::string topic,
                                          std::map<std::string, std::optional<std::string>> changes,
                                          Callback<Status> done) {
  std::string call = "AlterTopicConfigs " + topic;
  for (const auto& [key, value] : changes) call += " " + key + "=" + value.value_or("(default)");
  if (Fails(std::move(call), done)) return;
  real_.AlterTopicConfigs(std::move(topic), std::move(changes), std::move(done));
}

void BrokerInterceptor::InitProducer(Callback<Result<ProducerIdentity>> done) {
  if (Fails("InitProducer", done)) return;
  real_.InitProducer(std::move(done));
}

void BrokerInterceptor::MovePartition(TopicPartition where, std::vector<NodeId> replicas,
                                      Callback<Status> done) {
  if (Fails("MovePartition " + Name(where) + Names(replicas), done)) return;
  real_.MovePartition(std::move(where), std::move(replicas), std::move(done));
}

void BrokerInterceptor::AddNode(NodeId node, Callback<Status> done) {
  if (Fails("AddNode" + Names({node}), done)) return;
  real_.AddNode(node, std::move(done));
}

void BrokerInterceptor::RemoveNode(NodeId node, Callback<Status> done) {
  if (Fails("RemoveNode" + Names({node}), done)) return;
  real_.RemoveNode(node, std::move(done));
}

void BrokerInterceptor::FinalizeUpgrade(Callback<Result<uint32_t>> done) {
  if (Fails("FinalizeUpgrade", done)) return;
  real_.FinalizeUpgrade(std::move(done));
}

}  // namespace jangada::server::testing
