// What an operator sees of real nodes: pages over HTTP, metrics that say what happened, readiness
// that follows it, the log's level, and the reason why a partition is not whole.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <signal.h>
#include <sys/ptrace.h>
#include <sys/wait.h>

#include <cerrno>
#include <chrono>
#include <cmath>
#include <filesystem>
#include <map>
#include <thread>
#include <vector>

#include "tests/integration/load.h"
#include "tests/integration/test_cluster.h"
#include "tests/server/monitoring/raw_client.h"
#include "tests/server/monitoring/strict_parser.h"
#include "tests/server/net/connection.h"

namespace jangada::integration {
namespace {

using server::testing::Body;
using server::testing::Get;
using server::testing::ParsedScrape;
using server::testing::StatusLine;
using testing::HasSubstr;
using testing::IsEmpty;

uint16_t HttpPort(const TestCluster& cluster, int node) {
  return static_cast<uint16_t>(cluster.http_port(node));
}

ParsedScrape Scrape(const TestCluster& cluster, int node) {
  return server::testing::ParseStrictly(Body(Get(HttpPort(cluster, node), "/metrics")));
}

bool IsReady(const TestCluster& cluster, int node) {
  return StatusLine(Get(HttpPort(cluster, node), "/readyz")) == "HTTP/1.1 200 OK";
}

/// One thread of a node stands still while this lives, as a debugger would hold it. The others run.
class HungThread {
 public:
  HungThread(pid_t process, const std::string& name) {
    const std::string tasks = "/proc/" + std::to_string(process) + "/task";
    for (const auto& task : std::filesystem::directory_iterator(tasks)) {
      if (ReadFile(task.path() / "comm") == name + "\n")
        thread_ = std::stoi(task.path().filename());
    }
    if (ptrace(PTRACE_SEIZE, thread_, nullptr, nullptr) != 0) {
      forbidden_ = errno == EPERM;
      return;
    }
    ptrace(PTRACE_INTERRUPT, thread_, nullptr, nullptr);
    hangs_ = waitpid(thread_, nullptr, __WALL) == thread_;
  }
  ~HungThread() { ptrace(PTRACE_DETACH, thread_, nullptr, nullptr); }
  HungThread(const HungThread&) = delete;
  HungThread& operator=(const HungThread&) = delete;

  bool hangs() const { return hangs_; }
  /// Some containers let nobody trace a process.
  bool forbidden() const { return forbidden_; }

 private:
  pid_t thread_ = -1;
  bool hangs_ = false;
  bool forbidden_ = false;
};

TEST(WatchTest, ANodePrintsSeriesForEachReplicaWhenAsked) {
  TestCluster cluster(3, {"metrics.per_partition=true"});
  ASSERT_TRUE(cluster.StartAndServe());
  Load load(cluster, "t", 2, 3);
  ASSERT_TRUE(load.Produce(100));
  const ParsedScrape scrape = Scrape(cluster, 1);
  EXPECT_THAT(scrape.problems, IsEmpty());
  EXPECT_EQ(scrape.Sum("jangada_replicas"), 2);
  EXPECT_FALSE(std::isnan(
      scrape.Value("jangada_partition_high_watermark_offset{partition=\"1\",topic=\"t\"}")));
}

TEST(WatchTest, MetricsAddUpToWhatWasProducedAndRead) {
  TestCluster cluster(3);
  ASSERT_TRUE(cluster.StartAndServe());
  Load load(cluster, "t", 4, 3);
  ASSERT_TRUE(load.Produce(1000));
  ASSERT_EQ(load.Judge(load.client()), "");
  double appended = 0, leaders = 0, fetched = 0;
  for (const int node : cluster.nodes()) {
    const ParsedScrape scrape = Scrape(cluster, node);
    EXPECT_THAT(scrape.problems, IsEmpty());
    appended += scrape.Sum("jangada_appended_records_total");
    leaders += scrape.Sum("jangada_leaders");
    fetched += scrape.Sum("jangada_fetched_bytes_total");
    EXPECT_EQ(scrape.Value("jangada_nodes{state=\"live\"}"), 3);
    EXPECT_EQ(scrape.Value("jangada_sync_duration_seconds_count") > 0, true);
    EXPECT_EQ(scrape.Sum("jangada_peer_lanes"), 6);
    EXPECT_GT(scrape.Sum("jangada_peer_sent_bytes_total"), 0);
    EXPECT_GT(scrape.Sum("jangada_peer_received_bytes_total"), 0);
    EXPECT_EQ(scrape.families.count("jangada_partition_leads"), 0u) << "none per partition";
  }
  EXPECT_EQ(appended, 1000);
  EXPECT_EQ(leaders, 4);
  EXPECT_GT(fetched, 0);
}

TEST(WatchTest, KilledNodesShowInMetricsReadinessAndReasons) {
  TestCluster cluster(3);
  ASSERT_TRUE(cluster.StartAndServe());
  Load load(cluster, "t", 3, 3);
  ASSERT_TRUE(load.Produce(10));
  for (const int node : cluster.nodes()) {
    ASSERT_TRUE(Eventually([&] { return IsReady(cluster, node); })) << node;
    EXPECT_EQ(Body(Get(HttpPort(cluster, node), "/healthz")), "alive\n");
  }
  // Longer idle than any election timeout: who says nothing new is heard all the same.
  std::this_thread::sleep_for(std::chrono::milliseconds(2'500));
  for (const int node : cluster.nodes()) {
    EXPECT_EQ(Scrape(cluster, node).Sum("jangada_peer_replicas_unheard"), 0) << node;
  }
  const double won = Scrape(cluster, 1).Sum("jangada_elections_won_total") +
                     Scrape(cluster, 2).Sum("jangada_elections_won_total");
  cluster.Kill(3);
  ASSERT_TRUE(Eventually([&] {
    const ParsedScrape scrape = Scrape(cluster, 1);
    return scrape.Value("jangada_nodes{state=\"dead\"}") == 1 &&
           scrape.Sum("jangada_replicas_without_leader") == 0;
  }));
  EXPECT_GT(Scrape(cluster, 1).Sum("jangada_elections_won_total") +
                Scrape(cluster, 2).Sum("jangada_elections_won_total"),
            won)
      << "what node 3 led is led by others";
  EXPECT_TRUE(Eventually([&] {
    const ParsedScrape scrape = Scrape(cluster, 1);
    return scrape.Sum("jangada_leaders") > 0 &&
           scrape.Value("jangada_peer_replicas_unheard{peer=\"3\"}") ==
               scrape.Sum("jangada_leaders");
  })) << "and its followers are not heard any more";
  EXPECT_TRUE(IsReady(cluster, 1)) << "two of three serve on";
  const auto client = cluster.MakeClient({1});
  ASSERT_TRUE(Eventually([&] {
    const auto states = client->DescribePartitions({"t"}, kCallMs);
    return states.ok() && states->front().why == "Short of replicas: node 3 is dead.";
  }));

  cluster.Kill(2);
  ASSERT_TRUE(Eventually([&] { return !IsReady(cluster, 1); }));
  EXPECT_THAT(Body(Get(HttpPort(cluster, 1), "/readyz")), HasSubstr("knows no controller"));
  EXPECT_EQ(Scrape(cluster, 1).Sum("jangada_ready"), 0);
  EXPECT_EQ(Body(Get(HttpPort(cluster, 1), "/healthz")), "alive\n") << "no reason to restart it";
  ASSERT_TRUE(Eventually([&] {
    const auto states = client->DescribePartitions({"t"}, 2'000);
    return states.ok() && states->front().health == client::PartitionHealth::kWithoutLeader &&
           states->front().why ==
               "No leader: 2 of its 3 replicas are needed to elect one, but node 2 is dead, node 3 "
               "is dead.";
  })) << "the order of the names is that of the replicas";

  cluster.Start(2);
  cluster.Start(3);
  for (const int node : cluster.nodes()) {
    EXPECT_TRUE(Eventually([&] { return IsReady(cluster, node); })) << node;
  }
}

TEST(WatchTest, ANodeThatIsBeingStoppedIsNotReadyWhileItDrains) {
  TestCluster cluster(3);
  ASSERT_TRUE(cluster.StartAndServe());
  Load load(cluster, "t", 3, 3);
  ASSERT_TRUE(load.Produce(10));
  ASSERT_TRUE(Eventually([&] { return IsReady(cluster, 1); }));
  // Peers that stand still take nothing over, so the drain lasts.
  cluster.Pause(2);
  cluster.Pause(3);
  cluster.Signal(1, SIGTERM);
  EXPECT_TRUE(Eventually([&] {
    return Body(Get(HttpPort(cluster, 1), "/readyz")) == "The node is being stopped.\n";
  }));
  cluster.Resume(2);
  cluster.Resume(3);
  EXPECT_EQ(cluster.WaitForEnd(1), 0);
}

TEST(WatchTest, ANodeIsNotReadyWhileOneOfItsThreadsHangs) {
  TestCluster cluster(1);
  ASSERT_TRUE(cluster.StartAndServe());
  ASSERT_TRUE(Eventually([&] { return IsReady(cluster, 1); }));
  const auto page = [&](const char* path) { return Body(Get(HttpPort(cluster, 1), path)); };
  {
    const HungThread shard(cluster.Pid(1), "shard-0");
    if (shard.forbidden()) GTEST_SKIP() << "needs root: it traces a process";
    ASSERT_TRUE(shard.hangs());
    EXPECT_TRUE(Eventually([&] { return !IsReady(cluster, 1); }));
    EXPECT_THAT(page("/readyz"), HasSubstr("has not answered for 5 s"));
    EXPECT_THAT(page("/healthz"), HasSubstr("shard-0"));
    EXPECT_EQ(Scrape(cluster, 1).Value("jangada_ready"), 0);
  }
  EXPECT_TRUE(Eventually([&] { return IsReady(cluster, 1); }));
}

/// Their machine lost its power: what the node holds for them is free again soon, at every port.
TEST(WatchTest, ClientsThatVanishAreForgottenWithinSeconds) {
  TestCluster cluster(1);
  ASSERT_TRUE(cluster.StartAndServe());
  ASSERT_TRUE(Eventually([&] { return IsReady(cluster, 1); }));
  const std::map<std::string, int> doors{{"http", cluster.http_port(1)},
                                         {"kafka", cluster.kafka_port(1)},
                                         {"grpc", cluster.grpc_port(1)}};
  const auto connected = [&cluster](const std::string& door) {
    return Scrape(cluster, 1).Value("jangada_connections{door=\"" + door + "\"}");
  };
  std::map<std::string, double> before;
  for (const auto& [door, port] : doors) before[door] = connected(door);
  std::vector<server::Connection> clients;
  for (const auto& [door, port] : doors) {
    clients.emplace_back(static_cast<uint16_t>(port));
    if (door == "grpc")
      clients.back().Say(std::string("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n") +
                         std::string("\0\0\0\4\0\0\0\0\0", 9));
    EXPECT_TRUE(Eventually([&, &name = door] { return connected(name) > before[name]; })) << door;
  }
  for (const server::Connection& client : clients) client.Vanish();
  for (const auto& [door, port] : doors) {
    EXPECT_TRUE(Eventually([&, &name = door] { return connected(name) <= before[name]; })) << door;
  }
}

TEST(WatchTest, TheLogsLevelIsChangedOnOneNodeWhileItRuns) {
  TestCluster cluster(3);
  ASSERT_TRUE(cluster.StartAndServe());
  const auto client = cluster.MakeClient();
  EXPECT_EQ(client->GetLogLevel(2, kCallMs)->level, "info");
  ASSERT_TRUE(client->SetLogLevel(2, "debug", kCallMs).ok());
  EXPECT_EQ(client->GetLogLevel(2, kCallMs)->level, "debug");
  EXPECT_EQ(client->GetLogLevel(1, kCallMs)->level, "info");
  EXPECT_THAT(cluster.Log(2), HasSubstr("log level changed to=debug"));
  const auto config = client->DescribeConfig(2, kCallMs);
  ASSERT_TRUE(config.ok()) << config.error();
  EXPECT_EQ(config->node, 2);
  EXPECT_EQ(config->options.front().key, "data_dir");
  EXPECT_EQ(config->options.front().value, cluster.data_dir(2));
}

TEST(WatchTest, ALogFileIsRotatedByRenamingItAndSighup) {
  TestCluster cluster(1);
  const std::string file = cluster.data_dir(1) + ".rotated-log";
  cluster.Start(1, {"log.file=" + file});
  ASSERT_TRUE(cluster.WaitServing({1}));
  ASSERT_EQ(std::rename(file.c_str(), (file + ".1").c_str()), 0);
  cluster.Signal(1, SIGHUP);
  EXPECT_TRUE(Eventually(
      [&] { return ReadFile(file).find("reopened the log file") != std::string::npos; }));
  EXPECT_TRUE(cluster.MakeClient()->SetLogLevel(1, "debug", kCallMs).ok());
  EXPECT_THAT(ReadFile(file), HasSubstr("log level changed to=debug"));
  EXPECT_THAT(ReadFile(file + ".1"), Not(HasSubstr("log level changed")));
  EXPECT_EQ(cluster.Terminate(1), 0);
}

TEST(WatchTest, ABusyHttpPortIsRefusedWithItsNumber) {
  TestCluster cluster(1);
  ASSERT_TRUE(cluster.StartAndServe());
  TestCluster other(1, {"http.listen=127.0.0.1:" + std::to_string(cluster.http_port(1))});
  other.StartAll();
  EXPECT_EQ(other.WaitForEnd(1), 1);
  EXPECT_THAT(other.Log(1), HasSubstr("port " + std::to_string(cluster.http_port(1)) +
                                      " is in use by another process"));
  EXPECT_EQ(Body(Get(HttpPort(cluster, 1), "/healthz")), "alive\n");
}

}  // namespace
}  // namespace jangada::integration
