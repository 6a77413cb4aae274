// Config: the claims of its header, and that deploy/jangada.yaml, which people copy, tells the
// truth.
#include "server/config/config.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <stdlib.h>
#include <unistd.h>
#include <yaml-cpp/yaml.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <map>
#include <sstream>

#include "server/config/config_table.h"
#include "server/config/kafka_names.h"

namespace jangada::server {
namespace {

using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;
using ::testing::StartsWith;

LoadedConfig FromYaml(const std::string& yaml) { return ParseConfig(yaml, "test.yaml", {}); }
LoadedConfig FromSettings(const std::vector<std::string>& settings) {
  return ParseConfig("", "", settings);
}

std::string ReadDeployFile() {
  std::ifstream file(JANGADA_SOURCE_DIR "/deploy/jangada.yaml");
  std::stringstream text;
  text << file.rdbuf();
  return text.str();
}

/// key -> text of every scalar of a YAML file, lists as "" (they are empty there).
void Flatten(const YAML::Node& node, const std::string& key,
             std::map<std::string, std::string>& out) {
  if (!node.IsMap()) {
    out[key] = node.IsScalar() ? node.Scalar() : "";
    return;
  }
  for (const auto& item : node) {
    Flatten(item.second, key.empty() ? item.first.Scalar() : key + "." + item.first.Scalar(), out);
  }
}

/// The file has security.acls only as a comment, so that no copy of it makes that choice unasked.
std::string WithAclsAtTheirDefault(std::string file) {
  const std::string comment = "# acls: true";
  return file.replace(file.find(comment), comment.size(), "acls: false");
}

/// The comment lines right above the line that gives `key` its value.
std::string CommentAbove(const std::string& file, const std::string& key) {
  std::istringstream lines(file);
  std::string section, comment, line;
  while (std::getline(lines, line)) {
    const size_t begin = line.find_first_not_of(' ');
    if (begin == std::string::npos) {
      comment.clear();
    } else if (line[begin] == '#') {
      comment += line.substr(begin + 1);
    } else {
      const std::string name = line.substr(begin, line.find(':') - begin);
      if (begin == 0) section = name;
      if ((begin == 0 ? name : section + "." + name) == key) return comment;
      comment.clear();
    }
  }
  return "";
}

TEST(ConfigTest, WithoutAnyConfigItIsAOneNodeCluster) {
  const LoadedConfig loaded = LoadConfig(std::nullopt, {});
  EXPECT_THAT(loaded.problems, IsEmpty());
  EXPECT_EQ(loaded.config.data_dir, "./data");
  EXPECT_THAT(loaded.config.cluster.seed_nodes,
              ElementsAre(SeedNode{NodeId(1), {"127.0.0.1", 6092}}));
  EXPECT_EQ(loaded.config.grpc.advertised->ToString(), "127.0.0.1:7092");
}

TEST(ConfigTest, DeployFileListsEveryOptionAtItsDefault) {
  std::map<std::string, std::string> written;
  Flatten(YAML::Load(WithAclsAtTheirDefault(ReadDeployFile())), "", written);
  std::map<std::string, std::string> defaults;
  for (const ConfigOption& option : ConfigOptions()) defaults[option.key] = option.default_value;
  EXPECT_EQ(written, defaults);
}

TEST(ConfigTest, DeployFileIsAGoodConfig) {
  const LoadedConfig loaded = LoadConfig(JANGADA_SOURCE_DIR "/deploy/jangada.yaml", {});
  EXPECT_THAT(loaded.problems, IsEmpty());
  EXPECT_EQ(ConfigToText(loaded.config), ConfigToText(LoadConfig(std::nullopt, {}).config));
}

TEST(ConfigTest, DeployFileLeavesTheChoiceOfAclsOpen) {
  const std::vector<std::string> secured = {"tls.dir=tls", "security.authentication=true"};
  EXPECT_THAT(LoadConfig(JANGADA_SOURCE_DIR "/deploy/jangada.yaml", secured).problems,
              ElementsAre(StartsWith("security.acls: must be set")));
}

TEST(ConfigTest, DeployFileStatesUnitAndDefaultOfEveryOption) {
  const std::string file = WithAclsAtTheirDefault(ReadDeployFile());
  for (const ConfigOption& option : ConfigOptions()) {
    const std::string comment = CommentAbove(file, option.key);
    const std::string value = option.default_value.empty() ? "none" : option.default_value;
    EXPECT_THAT(comment, HasSubstr("Unit: " + option.unit + "; default: " + value))
        << "the comment above " << option.key;
  }
}

TEST(ConfigTest, ANodesOptionsAreDescribedWithValueAndDefault) {
  const Config config = ParseConfig("", "", {"raft.disk_stall_ms=5000"}).config;
  const std::vector<ConfigOption> options = DescribeConfig(config);
  ASSERT_EQ(options.size(), ConfigOptions().size());
  const auto stall = std::find_if(options.begin(), options.end(), [](const auto& option) {
    return option.key == "raft.disk_stall_ms";
  });
  EXPECT_EQ(stall->value, "5000");
  EXPECT_EQ(stall->default_value, "3000");
  EXPECT_EQ(stall->unit, "ms");
}

TEST(ConfigTest, HelpNamesEveryOption) {
  for (const ConfigOption& option : ConfigOptions()) {
    EXPECT_THAT(ConfigHelp(), HasSubstr("  " + option.key + " ("));
    EXPECT_FALSE(option.help.empty()) << option.key;
  }
}

TEST(ConfigTest, EveryDefaultIsReadBackAsItself) {
  std::vector<std::string> settings;
  for (const ConfigOption& option : ConfigOptions()) {
    settings.push_back(option.key + "=" + option.default_value);
  }
  const LoadedConfig loaded = FromSettings(settings);
  EXPECT_THAT(loaded.problems, IsEmpty());
  EXPECT_EQ(ConfigToText(loaded.config), ConfigToText(LoadConfig(std::nullopt, {}).config));
}

TEST(ConfigTest, WhatIsPrintedIsReadAgainAsItWas) {
  const LoadedConfig loaded =
      FromSettings({"kafka.listen=[::1]:9092", "node.rack=- a: \"b\" #c", "log.file=~"});
  ASSERT_THAT(loaded.problems, IsEmpty());
  const LoadedConfig again = FromYaml(ConfigToText(loaded.config));
  EXPECT_THAT(again.problems, IsEmpty());
  EXPECT_EQ(again.config.kafka.listen.host, loaded.config.kafka.listen.host);
  EXPECT_EQ(again.config.node.rack, "- a: \"b\" #c");
  EXPECT_EQ(again.config.log.file, "~");
}

TEST(ConfigTest, TheBracketsOfAnIpv6AddressAreNoPartOfItsHost) {
  const LoadedConfig loaded = FromSettings({"peer.listen=[::1]:6092"});
  ASSERT_THAT(loaded.problems, IsEmpty());
  EXPECT_EQ(loaded.config.peer.listen.host, "::1");
  EXPECT_EQ(loaded.config.peer.listen.ToString(), "[::1]:6092");
}

TEST(ConfigTest, ASectionWithAllItsOptionsCommentedOutSetsNothing) {
  const LoadedConfig loaded = FromYaml("raft:\n  # election_timeout: 1s\nlog:\n  level: debug\n");
  EXPECT_THAT(loaded.problems, IsEmpty());
  EXPECT_EQ(loaded.config.log.level, "debug");
}

TEST(ConfigTest, SettingsWinOverTheFile) {
  const LoadedConfig loaded =
      ParseConfig("raft: {heartbeat_ms: 50}\nshards: 3\n", "test.yaml", {"shards=2", "shards=4"});
  EXPECT_THAT(loaded.problems, IsEmpty());
  EXPECT_EQ(loaded.config.raft.heartbeat_ms, 50);
  EXPECT_EQ(loaded.config.shards, 4);
}

TEST(ConfigTest, SeedNodesReadTheSameFromFileAndCommandLine) {
  const LoadedConfig file = FromYaml(
      "node: {id: 2}\npeer: {listen: 127.0.0.1:6093}\n"
      "cluster:\n  seed_nodes:\n    - {id: 1, address: '127.0.0.1:6092'}\n"
      "    - {id: 2, address: '127.0.0.1:6093'}\n");
  const LoadedConfig line = FromSettings({"node.id=2", "peer.listen=127.0.0.1:6093",
                                          "cluster.seed_nodes=1@127.0.0.1:6092,2@127.0.0.1:6093"});
  EXPECT_THAT(file.problems, IsEmpty());
  EXPECT_THAT(line.problems, IsEmpty());
  EXPECT_THAT(file.config.cluster.seed_nodes, SizeIs(2));
  EXPECT_EQ(file.config.cluster.seed_nodes, line.config.cluster.seed_nodes);
}

TEST(ConfigTest, FoundersIsAnAliasOfSeedNodes) {
  const std::string list = "1@127.0.0.1:6092,2@h:1";
  for (const LoadedConfig& loaded :
       {FromYaml("cluster: {founders: '" + list + "'}"), FromSettings({"cluster.founders=" + list}),
        ParseConfig("cluster: {seed_nodes: []}", "test.yaml", {"cluster.founders=" + list})}) {
    EXPECT_THAT(loaded.problems, IsEmpty());
    std::map<std::string, std::string> values;
    for (const ConfigOption& option : DescribeConfigWithAliases(loaded.config)) {
      values[option.key] = option.value;
    }
    EXPECT_EQ(values["cluster.seed_nodes"], list);
    EXPECT_EQ(values["cluster.founders"], list);
  }
}

TEST(ConfigTest, AFileWithSeedNodesAndItsAliasIsRefused) {
  EXPECT_THAT(FromYaml("cluster: {founders: [], seed_nodes: []}").problems,
              ElementsAre("cluster.seed_nodes: test.yaml also sets its alias cluster.founders; "
                          "remove one of them."));
}

TEST(ConfigTest, SizesMayCarryASuffix) {
  const LoadedConfig loaded =
      FromSettings({"storage.min_free_bytes=2GiB", "storage.cache_bytes=8 MiB"});
  EXPECT_THAT(loaded.problems, IsEmpty());
  EXPECT_EQ(loaded.config.storage.min_free_bytes, int64_t{2} << 30);
  EXPECT_EQ(loaded.config.storage.cache_bytes, 8 << 20);
}

TEST(ConfigTest, AllProblemsAreReportedAtOnceWithTheirOptions) {
  const LoadedConfig loaded = FromYaml(
      "node: {id: 0}\nshards: many\ngrpc: {listen: nowhere}\nlog: {level: loud}\ndata_dir: ''\n");
  EXPECT_THAT(loaded.problems, ElementsAre(StartsWith("node.id: "), StartsWith("shards: "),
                                           StartsWith("grpc.listen: "), StartsWith("log.level: "),
                                           StartsWith("data_dir: ")));
}

TEST(ConfigTest, UnknownKeyIsRefusedWithTheNearestOne) {
  EXPECT_THAT(FromYaml("raft: {hartbeat_ms: 100}\n").problems,
              ElementsAre(HasSubstr("did you mean raft.heartbeat_ms?")));
  EXPECT_THAT(FromSettings({"heartbeat_ms=100"}).problems,
              ElementsAre(HasSubstr("did you mean raft.heartbeat_ms?")));
  EXPECT_THAT(FromSettings({"zzz=1"}).problems, ElementsAre("zzz: there is no such option."));
}

TEST(ConfigTest, KafkasNamesLeadToOurs) {
  EXPECT_THAT(
      FromYaml("num.partitions: 3\nlog.retention.bytes: 1\nzookeeper.connect: a\n").problems,
      ElementsAre(HasSubstr("here the option is kafka.default_partitions."),
                  HasSubstr("--set retention.bytes="), HasSubstr("is not needed here")));
  for (const KafkaName& name : KafkaNames()) {
    const auto count = [](std::string_view key) {
      return std::ranges::count(OptionTable(), key, &Option::key);
    };
    EXPECT_EQ(count(name.kafka), 0) << name.kafka;
    EXPECT_EQ(count(name.ours), name.kind == KafkaName::Kind::kOption ? 1 : 0) << name.ours;
  }
}

TEST(ConfigTest, BrokenYamlIsOneSentenceWithTheLine) {
  const LoadedConfig loaded = FromYaml("shards: 1\nraft: {heartbeat_ms\n");
  ASSERT_THAT(loaded.problems, SizeIs(1));
  EXPECT_THAT(loaded.problems[0], StartsWith("test.yaml: is not valid YAML: line "));
  EXPECT_THAT(FromYaml("just words").problems, ElementsAre(HasSubstr("option: value")));
}

TEST(ConfigTest, OptionGivenTwiceInTheFileIsRefused) {
  EXPECT_THAT(FromYaml("shards: 1\nshards: 2\n").problems,
              ElementsAre("shards: appears twice in test.yaml; remove one of them."));
}

TEST(ConfigTest, UnreadableFileIsNamed) {
  EXPECT_THAT(LoadConfig("/nowhere/jangada.yaml", {}).problems,
              ElementsAre(StartsWith("/nowhere/jangada.yaml: cannot be read")));
}

TEST(ConfigTest, MalformedSettingIsRefused) {
  EXPECT_THAT(FromSettings({"shards"}).problems, ElementsAre(HasSubstr("key=value")));
}

TEST(ConfigTest, SeedNodesWithoutThisNodeAreRefusedUnlessJoining) {
  const std::string others = "cluster.seed_nodes=2@127.0.0.1:6093,3@127.0.0.1:6094";
  EXPECT_THAT(FromSettings({others}).problems,
              ElementsAre(StartsWith("cluster.seed_nodes: does not list this node")));
  EXPECT_THAT(FromSettings({others, "cluster.join=true"}).problems, IsEmpty());
}

TEST(ConfigTest, ADoorThatNoOtherMachineReachesIsWarnedOfWhereNodesAreOnSeveral) {
  const auto warnings = [](std::vector<std::string> settings) {
    settings.emplace_back("allow_anonymous=true");
    const LoadedConfig loaded = FromSettings(settings);
    EXPECT_THAT(loaded.problems, IsEmpty());
    return ConfigWarnings(loaded.config);
  };
  EXPECT_THAT(warnings({}), IsEmpty());
  EXPECT_THAT(warnings({"peer.listen=10.0.0.1:6092"}),
              ElementsAre(StartsWith("grpc.listen: "), StartsWith("kafka.listen: ")));
  EXPECT_THAT(warnings({"peer.advertised=10.0.0.1:6092", "grpc.listen=10.0.0.1:7092",
                        "kafka.listen=10.0.0.1:9092"}),
              ElementsAre(StartsWith("peer.listen: ")));
  EXPECT_THAT(warnings({"peer.listen=10.0.0.1:6092", "grpc.listen=10.0.0.1:7092",
                        "kafka.listen=0.0.0.0:9092"}),
              IsEmpty());
}

TEST(ConfigTest, JoiningNodeMustKnowWhomToAsk) {
  EXPECT_THAT(FromSettings({"cluster.join=true"}).problems,
              ElementsAre(StartsWith("cluster.join: ")));
}

TEST(ConfigTest, SeedNodeAtAnotherAddressThanItsOwnIsRefused) {
  EXPECT_THAT(FromSettings({"cluster.seed_nodes=1@127.0.0.1:6999"}).problems,
              ElementsAre(HasSubstr("but peer.advertised is 127.0.0.1:6092")));
}

TEST(ConfigTest, AFolderIsNoConfigAndAnEmptyFileIsTheDefaults) {
  EXPECT_THAT(LoadConfig(::testing::TempDir(), {}).problems,
              ElementsAre(HasSubstr("cannot be read")));
  EXPECT_THAT(LoadConfig("/dev/null", {}).problems, IsEmpty());
}

TEST(ConfigTest, SeedNodesThatRepeatAnIdOrAnAddressAreRefused) {
  EXPECT_THAT(FromSettings({"cluster.seed_nodes=1@127.0.0.1:6092,2@h:1,2@h:2"}).problems,
              ElementsAre("cluster.seed_nodes: lists node 2 twice."));
  EXPECT_THAT(FromSettings({"cluster.seed_nodes=1@127.0.0.1:6092,2@h:1,3@h:1"}).problems,
              ElementsAre("cluster.seed_nodes: gives h:1 to two nodes."));
}

TEST(ConfigTest, SamePortTwiceIsRefused) {
  EXPECT_THAT(
      FromSettings({"peer.listen=127.0.0.1:7092"}).problems,
      ElementsAre("peer.listen: port 7092 is also that of grpc.listen; each needs its own."));
  EXPECT_THAT(FromSettings({"peer.listen=127.0.0.2:7092"}).problems, IsEmpty());
}

TEST(ConfigTest, WildcardListenerNeedsAnAdvertisedAddress) {
  EXPECT_THAT(FromSettings({"grpc.listen=0.0.0.0:7092", "allow_anonymous=true"}).problems,
              ElementsAre(StartsWith("grpc.advertised: must be set")));
  EXPECT_THAT(
      FromSettings({"grpc.listen=0.0.0.0:7092", "grpc.advertised=box:7092", "allow_anonymous=true"})
          .problems,
      IsEmpty());
}

TEST(ConfigTest, EveryAddressIsNoneThatOthersCanBeTold) {
  EXPECT_THAT(FromSettings({"grpc.advertised=0.0.0.0:7092"}).problems,
              ElementsAre(StartsWith("grpc.advertised: is 0.0.0.0:7092")));
}

TEST(ConfigTest, KafkaClientsAreToldTheHostThatPeersUseUnlessAnotherIsNamed) {
  const std::vector<std::string> settings = {"peer.listen=0.0.0.0:6092", "peer.advertised=box:6092",
                                             "kafka.listen=0.0.0.0:9095", "allow_anonymous=true"};
  const LoadedConfig loaded = FromSettings(settings);
  EXPECT_THAT(loaded.problems, IsEmpty());
  EXPECT_EQ(loaded.config.kafka.advertised->ToString(), "box:9095");
  EXPECT_EQ(FromSettings({"kafka.advertised=other:1"}).config.kafka.advertised->ToString(),
            "other:1");
}

TEST(ConfigTest, ElectionTimeoutMustSpanThreeHeartbeats) {
  EXPECT_THAT(FromSettings({"raft.heartbeat_ms=250", "raft.election_timeout_ms=750"}).problems,
              IsEmpty());
  EXPECT_THAT(FromSettings({"raft.heartbeat_ms=250"}).problems,
              ElementsAre(StartsWith("raft.election_timeout_ms: must be at least 3 times")));
}

TEST(ConfigTest, TimesOfRaftAreInSyncTicks) {
  EXPECT_THAT(FromSettings({"raft.heartbeat_ms=105"}).problems,
              ElementsAre(HasSubstr("must be a multiple of 10 ms")));
}

TEST(ConfigTest, SizesThatContradictEachOtherAreRefused) {
  EXPECT_THAT(FromSettings({"raft.max_inflight_bytes=128MiB"}).problems,
              ElementsAre(StartsWith("raft.max_inflight_bytes: is above")));
}

// ---- as people write and save it ----

TEST(ConfigTest, AnAddressOfAnotherKindIsRefusedWithWhatToWrite) {
  for (const char* key : {"kafka.listen", "kafka.advertised", "grpc.listen", "grpc.advertised",
                          "peer.listen", "peer.advertised", "http.listen", "http.advertised"}) {
    for (const char* address :
         {"PLAINTEXT://h:9999", "h:9998,h:9999", " h:9999", "h:9999 ", "h h:9999", "h", "*:9999"}) {
      EXPECT_THAT(FromSettings({std::string(key) + "=" + address}).problems,
                  Contains(StartsWith(std::string(key) + ": '" + address +
                                      "' is not the address of a node")));
    }
  }
  EXPECT_THAT(FromSettings({"cluster.seed_nodes=1@http://127.0.0.1:6092"}).problems,
              ElementsAre(HasSubstr("without http://")));
}

TEST(ConfigTest, BooleansAreReadInEveryWayThatYamlHasThem) {
  for (const char* yes : {"true", "True", "TRUE", "yes", "On", "'true'", " true ", "\"True \""}) {
    EXPECT_TRUE(FromYaml("metrics: {per_partition: " + std::string(yes) + "}\n")
                    .config.metrics.per_partition)
        << yes;
  }
  for (const char* no : {"false", "False", "FALSE", "no", "Off", "'false'"}) {
    const LoadedConfig loaded = FromYaml("kafka:\n  auto_create_topics: " + std::string(no) + "\n");
    EXPECT_THAT(loaded.problems, IsEmpty());
    EXPECT_FALSE(loaded.config.kafka.auto_create_topics) << no;
  }
  EXPECT_THAT(FromYaml("kafka: {auto_create_topics: nein}\n").problems,
              ElementsAre(HasSubstr("neither true nor false")));
}

TEST(ConfigTest, BlanksAndCapitalsDoNotChangeNumbersAndWords) {
  const LoadedConfig loaded = FromSettings(
      {"raft.heartbeat_ms= 100", "storage.cache_bytes=8MiB\r", "storage.min_free_bytes=Auto",
       "log.level=INFO", "node.rack= a\u00a0b ", "cluster.seed_nodes=1@127.0.0.1:6092, 2@h:6092"});
  EXPECT_THAT(loaded.problems, IsEmpty());
  EXPECT_EQ(loaded.config.raft.heartbeat_ms, 100);
  EXPECT_EQ(loaded.config.storage.cache_bytes, 8 << 20);
  EXPECT_EQ(loaded.config.storage.min_free_bytes, Config::kAuto);
  EXPECT_EQ(loaded.config.log.level, "info");
  EXPECT_EQ(loaded.config.node.rack, "a b");
  EXPECT_THAT(loaded.config.cluster.seed_nodes, SizeIs(2));
}

TEST(ConfigTest, EveryFileInUtf8GivesTheSameConfigAndOthersAreRefused) {
  const std::string clean = "# a node\nnode:\n  id: 7\n  rack: b\n";
  std::string windows = "\xef\xbb\xbf", macintosh, utf16 = "\xff\xfe";
  for (const char c : clean) {
    windows += c == '\n' ? std::string("\r\n") : std::string(1, c);
    macintosh += c == '\n' ? '\r' : c;
    utf16 += c;
    utf16 += '\0';
  }
  for (const std::string& saved : {clean, windows, macintosh}) {
    const LoadedConfig loaded = FromYaml(saved);
    EXPECT_THAT(loaded.problems, IsEmpty());
    EXPECT_EQ(loaded.config.node.id, 7);
    EXPECT_EQ(loaded.config.node.rack, "b");
  }
  for (const std::string& saved : {utf16, utf16.substr(2), std::string("data_dir: caf\xe9\n")}) {
    EXPECT_THAT(FromYaml(saved).problems,
                ElementsAre("test.yaml: is not UTF-8 text; save it as UTF-8."));
  }
  EXPECT_THAT(FromSettings({"node.rack=caf\xe9"}).problems,
              ElementsAre(StartsWith("node.rack: is not written in UTF-8")));
}

TEST(ConfigTest, TimesAndSizesTakeTheUnitsOfTheCommandLine) {
  const LoadedConfig loaded = FromYaml(
      "topics.default_retention_ms: 7d\ngroups.offsets_retention_minutes: 1h30m\n"
      "storage.cache_bytes: 1 GB\n");
  EXPECT_THAT(loaded.problems, IsEmpty());
  EXPECT_EQ(loaded.config.topics.default_retention_ms, 604'800'000);
  EXPECT_EQ(loaded.config.groups.offsets_retention_minutes, 90);
  EXPECT_EQ(loaded.config.storage.cache_bytes, 1'000'000'000);
  for (const char* wrong : {"groups.offsets_retention_minutes=90s", "trash.retention_ms=1.5",
                            "trash.retention_ms=1GiB", "storage.cache_bytes=7d", "shards=1s"}) {
    EXPECT_THAT(FromSettings({wrong}).problems, ElementsAre(HasSubstr("is not valid here")))
        << wrong;
  }
}

TEST(ConfigTest, ASecondDocumentIsNotLeftOutSilently) {
  EXPECT_THAT(FromYaml("---\nshards: 2\n...\n").problems, IsEmpty());
  EXPECT_THAT(FromYaml("shards: 2\n---\nnode: {id: 7}\n").problems,
              ElementsAre(StartsWith("test.yaml: holds several documents")));
}

TEST(ConfigTest, PathsThatAShellWouldReadOtherwiseAreWarnedOf) {
  for (const char* path : {"~/data", "$HOME/data", "/disk1,/disk2", " /data", "/data\r"}) {
    const LoadedConfig loaded = FromSettings({std::string("data_dir=") + path});
    EXPECT_THAT(loaded.problems, IsEmpty());
    EXPECT_EQ(loaded.config.data_dir, path) << "what worked goes on in its folder";
    EXPECT_THAT(ConfigWarnings(loaded.config), ElementsAre(StartsWith("data_dir: ")));
  }
}

}  // namespace
}  // namespace jangada::server
