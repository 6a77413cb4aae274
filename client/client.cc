#include "jangada/client.h"

#include <algorithm>
#include <future>
#include <optional>
#include <utility>

#include "base/host_port.h"
#include "client/core.h"
#include "client/routing/ask.h"
#include "client/waits.h"

namespace jangada::client {
namespace {

/// A node answers ten times as many in one call.
constexpr size_t kQueriesAtOnce = 1000;

/// host:port, or one of gRPC's own names for addresses, such as "dns:///log.example.com:7092".
Status CheckAddress(const std::string& address) {
  for (const char* scheme : {"dns:", "ipv4:", "ipv6:"}) {
    if (address.starts_with(scheme)) return {};
  }
  const auto read = ParseHostPort(address);
  return read.ok() ? Status() : Status(read.error());
}

/// What making a thing answers when an earlier try of it, of unknown fate, was carried out.
bool IsThere(ErrorCode code) { return code == ErrorCode::kAlreadyExists; }

/// The same of taking a thing away.
bool IsGone(ErrorCode code) {
  return code == ErrorCode::kUnknownTopic || code == ErrorCode::kNotFound;
}

/// `says_done`: which errors of a repeated try mean that the one before was carried out; none for
/// what may simply be done twice.
Status Change(Core& core, int64_t timeout_ms, AnyNodeCall<Nothing>::Try attempt,
              bool (*says_done)(ErrorCode) = nullptr) {
  const auto outcome = AskAndWait<Nothing>(core, LongTries(timeout_ms), std::move(attempt));
  if (!outcome.reply.has_value()) return Closed();
  if (outcome.reply->ok()) return {};
  const ErrorCode code = outcome.reply->failure().error.code;
  if (outcome.maybe_done && says_done != nullptr && says_done(code)) return {};
  return ErrorOf(outcome);
}

/// One partition without a leader fails the whole question, which is then asked again.
Result<std::vector<OffsetAnswer>> AskOffsets(Core& core, std::vector<OffsetQuery> queries,
                                             int64_t timeout_ms) {
  using Offsets = std::vector<OffsetAnswer>;
  const auto attempt = [&core, queries = std::move(queries)](const std::string& node,
                                                             int64_t try_ms, Done<Offsets> done) {
    core.wire->ListOffsets(node, queries, Isolation::kReadUncommitted, try_ms,
                           [done = std::move(done), expected = queries.size()](
                               Reply<std::vector<Reply<OffsetAnswer>>> reply) mutable {
                             if (!reply.ok()) return done(reply.failure());
                             Offsets offsets;
                             for (const Reply<OffsetAnswer>& answer : reply.value()) {
                               if (!answer.ok()) return done(answer.failure());
                               offsets.push_back(answer.value());
                             }
                             if (offsets.size() != expected) {
                               return done(Failure{.error = {ErrorCode::kInternal,
                                                             "a node answered too few offsets"}});
                             }
                             done(std::move(offsets));
                           });
  };
  return Ask<Offsets>(core, {timeout_ms, core.options.try_timeout_ms}, attempt);
}

/// Asks one node, once, and blocks until the answer.
template <class T, class Call>
Result<T> AskOnce(Core& core, const std::string& address, int64_t timeout_ms, Call call) {
  const auto answer = std::make_shared<std::promise<Result<T>>>();
  std::future<Result<T>> future = answer->get_future();
  const bool started = core.loop.RunAndWait([&] {
    call(address, BoundedMs(timeout_ms), [answer](Reply<T> reply) {
      answer->set_value(reply.ok() ? Result<T>(std::move(reply.value()))
                                   : Result<T>(reply.failure().error));
    });
  });
  if (!started) return Closed();
  return future.get();
}

}  // namespace

Client::Client(std::unique_ptr<Core> core) : core_(std::move(core)) {}

Client::~Client() = default;

Result<std::unique_ptr<Client>> Client::Make(ClientOptions options) {
  if (options.bootstrap.empty()) {
    return Error{ErrorCode::kInvalidArgument, "no node is named; give one as host:port"};
  }
  for (const std::string& address : options.bootstrap) {
    TRY(CheckAddress(address));
  }
  TRY(Check(options));
  TRY_ASSIGN(TlsSettings tls, LoadTlsSettings(options.security));
  auto core = std::make_unique<Core>(std::move(options), std::move(tls));
  return std::unique_ptr<Client>(new Client(std::move(core)));
}

Result<std::vector<OffsetAnswer>> Client::ListOffsets(std::vector<OffsetQuery> queries,
                                                      int64_t timeout_ms) {
  const TimeLeft left(*core_, timeout_ms);
  std::vector<OffsetAnswer> answers;
  for (auto from = queries.begin(); from != queries.end();) {
    const auto to = from + std::min<ptrdiff_t>(queries.end() - from, kQueriesAtOnce);
    TRY_ASSIGN(const auto some, AskOffsets(*core_, {from, to}, left.ms()));
    answers.insert(answers.end(), some.begin(), some.end());
    from = to;
  }
  return answers;
}

Result<std::map<TopicPartition, int64_t>> Client::EndOffsets(const std::string& topic,
                                                             int64_t timeout_ms) {
  const TimeLeft left(*core_, timeout_ms);
  TRY_ASSIGN(const TopicsView view, DescribeTopics({topic}, timeout_ms));
  std::vector<OffsetQuery> queries;
  for (size_t i = 0; !view.topics.empty() && i < view.topics.front().partitions.size(); ++i) {
    queries.push_back({.where = {topic, static_cast<int32_t>(i)}, .at = OffsetQuery::At::kLatest});
  }
  TRY_ASSIGN(const auto answers, ListOffsets(queries, left.ms()));
  std::map<TopicPartition, int64_t> ends;
  for (size_t i = 0; i < queries.size(); ++i) ends[queries[i].where] = answers[i].offset;
  return ends;
}

Result<std::string> Client::CreateTopic(NewTopic topic, int64_t timeout_ms) {
  const TimeLeft left(*core_, timeout_ms);
  const auto outcome = AskAndWait<std::string>(
      *core_, LongTries(timeout_ms),
      [this, topic](const std::string& node, int64_t try_ms, Done<std::string> done) {
        core_->wire->CreateTopic(node, topic, try_ms, std::move(done));
      });
  if (!outcome.reply.has_value()) return Closed();
  if (outcome.reply->ok()) return outcome.reply->value();
  const Error error = ErrorOf(outcome);
  if (!outcome.maybe_done || error.code != ErrorCode::kAlreadyExists) return error;
  return AwaitTopic(topic.name, left.ms());
}

/// What was decided about a topic, though we were not told: answers its id once every partition is
/// led.
Result<std::string> Client::AwaitTopic(const std::string& name, int64_t timeout_ms) {
  const TimeLeft left(*core_, timeout_ms);
  TRY_ASSIGN(const TopicsView view, DescribeTopics({name}, timeout_ms));
  // Each question waits for the leaders that are missing, so this is no busy loop.
  while (!left.over()) {
    TRY_ASSIGN(const auto partitions, DescribePartitions({name}, left.ms()));
    const bool all_led = std::all_of(partitions.begin(), partitions.end(),
                                     [](const auto& partition) { return partition.from_leader; });
    if (all_led && !view.topics.empty()) return view.topics.front().id;
  }
  return Error{ErrorCode::kTimeout,
               "topic '" + name + "' is there, but not all of its partitions have a leader yet"};
}

Status Client::DeleteTopic(std::string name, int64_t timeout_ms) {
  return Change(
      *core_, timeout_ms,
      [this, name](const std::string& node, int64_t try_ms, Done<Nothing> done) {
        core_->wire->DeleteTopic(node, name, try_ms, std::move(done));
      },
      IsGone);
}

Status Client::AlterTopicConfigs(std::string topic, ConfigChanges changes, int64_t timeout_ms) {
  return Change(
      *core_, timeout_ms,
      [this, topic, changes](const std::string& node, int64_t try_ms, Done<Nothing> done) {
        core_->wire->AlterTopicConfigs(node, topic, changes, try_ms, std::move(done));
      });
}

Status Client::CreatePartitions(std::string topic, int32_t total, int64_t timeout_ms) {
  const TimeLeft left(*core_, timeout_ms);
  const auto outcome = AskAndWait<Nothing>(
      *core_, LongTries(timeout_ms),
      [this, topic, total](const std::string& node, int64_t try_ms, Done<Nothing> done) {
        core_->wire->CreatePartitions(node, topic, total, try_ms, std::move(done));
      });
  if (!outcome.reply.has_value()) return Closed();
  if (outcome.reply->ok()) return {};
  const Error error = ErrorOf(outcome);
  if (!outcome.maybe_done || error.code != ErrorCode::kInvalidArgument) return error;
  // "The new number must be greater": perhaps because an earlier try made it so.
  TRY_ASSIGN(const TopicsView view, DescribeTopics({topic}, left.ms()));
  const size_t present = view.topics.empty() ? 0 : view.topics.front().partitions.size();
  if (present < static_cast<size_t>(total)) return error;
  TRY(AwaitTopic(topic, left.ms()));
  return {};
}

Result<std::vector<TopicEntry>> Client::ListTopics(int64_t timeout_ms) {
  using Topics = std::vector<TopicEntry>;
  return Ask<Topics>(*core_, {timeout_ms, core_->options.try_timeout_ms},
                     [this](const std::string& node, int64_t try_ms, Done<Topics> done) {
                       core_->wire->ListTopics(node, try_ms, std::move(done));
                     });
}

Result<TopicsView> Client::DescribeTopics(std::vector<std::string> names, int64_t timeout_ms) {
  return Ask<TopicsView>(
      *core_, {timeout_ms, core_->options.try_timeout_ms},
      [this, names](const std::string& node, int64_t try_ms, Done<TopicsView> done) {
        core_->wire->DescribeTopics(node, names, try_ms, std::move(done));
      });
}

Result<ClusterView> Client::DescribeCluster(int64_t timeout_ms) {
  return Ask<ClusterView>(*core_, {timeout_ms, core_->options.try_timeout_ms},
                          [this](const std::string& node, int64_t try_ms, Done<ClusterView> done) {
                            core_->wire->DescribeCluster(node, try_ms, std::move(done));
                          });
}

Result<std::vector<PartitionStateView>> Client::DescribePartitions(std::vector<std::string> topics,
                                                                   int64_t timeout_ms) {
  TRY_ASSIGN(
      PartitionsView view,
      Ask<PartitionsView>(
          *core_, LongTries(timeout_ms),
          [this, topics](const std::string& node, int64_t try_ms, Done<PartitionsView> done) {
            core_->wire->DescribePartitions(node, topics, try_ms, std::move(done));
          }));
  return std::move(view.partitions);
}

Status Client::TransferLeadership(TopicPartition where, int32_t to, int64_t timeout_ms) {
  return Change(*core_, timeout_ms,
                [this, where, to](const std::string& node, int64_t try_ms, Done<Nothing> done) {
                  core_->wire->TransferLeadership(node, where, to, try_ms, std::move(done));
                });
}

Status Client::MovePartition(TopicPartition where, std::vector<int32_t> replicas,
                             int64_t timeout_ms) {
  return Change(
      *core_, timeout_ms,
      [this, where, replicas](const std::string& node, int64_t try_ms, Done<Nothing> done) {
        core_->wire->MovePartition(node, where, replicas, try_ms, std::move(done));
      });
}

Result<int64_t> Client::DeleteRecords(TopicPartition where, int64_t before_offset,
                                      int64_t timeout_ms) {
  const TimeLeft left(*core_, timeout_ms);
  if (before_offset == -1) {  // the end now, and not that of a later try
    TRY_ASSIGN(const auto end,
               ListOffsets({{.where = where, .at = OffsetQuery::At::kLatest}}, timeout_ms));
    before_offset = end.front().offset;
  }
  // To trim twice is to trim once, so that a try of unknown fate may simply be repeated.
  const auto outcome = AskAndWait<int64_t>(
      *core_, LongTries(left.ms()),
      [this, where, before_offset](const std::string& node, int64_t try_ms, Done<int64_t> done) {
        core_->wire->DeleteRecords(node, where, before_offset, try_ms, std::move(done));
      });
  if (!outcome.reply.has_value()) return Closed();
  if (!outcome.reply->ok()) return ErrorOf(outcome);
  return outcome.reply->value();
}

Status Client::AddNode(int32_t id, int64_t timeout_ms) {
  return Change(
      *core_, timeout_ms,
      [this, id](const std::string& node, int64_t try_ms, Done<Nothing> done) {
        core_->wire->AddNode(node, id, try_ms, std::move(done));
      },
      IsThere);
}

Status Client::RemoveNode(int32_t id, int64_t timeout_ms) {
  return Change(
      *core_, timeout_ms,
      [this, id](const std::string& node, int64_t try_ms, Done<Nothing> done) {
        core_->wire->RemoveNode(node, id, try_ms, std::move(done));
      },
      IsGone);
}

Result<uint32_t> Client::FinalizeUpgrade(int64_t timeout_ms) {
  Result<uint32_t> level =
      Ask<uint32_t>(*core_, LongTries(timeout_ms),
                    [this](const std::string& node, int64_t try_ms, Done<uint32_t> done) {
                      core_->wire->FinalizeUpgrade(node, try_ms, std::move(done));
                    });
  if (level.ok() || level.error().code != ErrorCode::kUnsupportedVersion) return level;
  return Error{ErrorCode::kFailedPrecondition,
               "the node that was asked runs a program without feature levels: install the new "
               "one on every node first"};
}

Result<GroupListView> Client::ListGroups(int64_t timeout_ms) {
  return Ask<GroupListView>(
      *core_, LongTries(timeout_ms),
      [this](const std::string& node, int64_t try_ms, Done<GroupListView> done) {
        core_->wire->ListGroups(node, try_ms, std::move(done));
      });
}

Result<GroupView> Client::DescribeGroup(std::string group, int64_t timeout_ms) {
  return Ask<GroupView>(
      *core_, LongTries(timeout_ms),
      [this, group](const std::string& node, int64_t try_ms, Done<GroupView> done) {
        core_->wire->DescribeGroup(node, group, try_ms, std::move(done));
      });
}

Status Client::DeleteGroup(std::string group, int64_t timeout_ms) {
  return Change(
      *core_, timeout_ms,
      [this, group](const std::string& node, int64_t try_ms, Done<Nothing> done) {
        core_->wire->DeleteGroup(node, group, try_ms, std::move(done));
      },
      IsGone);
}

Status Client::CommitOffsets(std::string group, std::vector<GroupOffset> offsets,
                             int64_t timeout_ms) {
  return Change(
      *core_, timeout_ms,
      [this, group, offsets](const std::string& node, int64_t try_ms, Done<Nothing> done) {
        core_->wire->CommitOffsets(node, group, offsets, try_ms, std::move(done));
      });
}

/// `call(address, try_ms, done)` at the node named, or at any that answers.
template <class T, class Call>
Result<T> Client::AskNode(int32_t node, int64_t timeout_ms, Call call) {
  const TimeLeft left(*core_, timeout_ms);
  if (node == 0) return Ask<T>(*core_, {timeout_ms, core_->options.try_timeout_ms}, call);
  TRY_ASSIGN(const ClusterView cluster, DescribeCluster(timeout_ms));
  const auto named = std::find_if(cluster.nodes.begin(), cluster.nodes.end(),
                                  [node](const NodeView& view) { return view.id == node; });
  if (named == cluster.nodes.end()) {
    return Error{ErrorCode::kNotFound, "the cluster has no node " + std::to_string(node) +
                                           "; `jangada cluster nodes` lists them"};
  }
  if (named->grpc_address.empty()) {
    return Error{ErrorCode::kUnavailable,
                 "node " + std::to_string(node) + " was added but has not started yet"};
  }
  return AskOnce<T>(*core_, named->grpc_address, left.ms(), call);
}

Result<LogLevelView> Client::GetLogLevel(int32_t node, int64_t timeout_ms) {
  return AskNode<LogLevelView>(
      node, timeout_ms, [this](const std::string& at, int64_t try_ms, Done<LogLevelView> done) {
        core_->wire->GetLogLevel(at, try_ms, std::move(done));
      });
}

Result<LogLevelView> Client::SetLogLevel(int32_t node, std::string level, int64_t timeout_ms) {
  return AskNode<LogLevelView>(
      node, timeout_ms,
      [this, level](const std::string& at, int64_t try_ms, Done<LogLevelView> done) {
        core_->wire->SetLogLevel(at, level, try_ms, std::move(done));
      });
}

Result<ConfigView> Client::DescribeConfig(int32_t node, int64_t timeout_ms) {
  return AskNode<ConfigView>(node, timeout_ms,
                             [this](const std::string& at, int64_t try_ms, Done<ConfigView> done) {
                               core_->wire->DescribeConfig(at, try_ms, std::move(done));
                             });
}

Result<bool> Client::IsServing(const std::string& address, int64_t timeout_ms) {
  TRY(CheckAddress(address));
  return AskOnce<bool>(*core_, address, timeout_ms,
                       [this](const std::string& at, int64_t try_ms, Done<bool> done) {
                         core_->wire->CheckHealth(at, try_ms, std::move(done));
                       });
}

}  // namespace jangada::client
