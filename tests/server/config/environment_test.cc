// Options as a container gives them: from the environment, and the id from a pod's name.
#include "server/config/environment.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <cstdio>
#include <fstream>
#include <set>

#include "server/config/console_password.h"

namespace jangada::server {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

LoadedConfig Load(const std::vector<std::string>& environment) {
  return LoadConfigWithEnvironment(std::nullopt, environment, {});
}

class EnvironmentTest : public ::testing::Test {
 protected:
  void TearDown() override { std::remove(path_.c_str()); }
  const std::string& FileWith(const std::string& text) {
    std::ofstream(path_) << text;
    return path_;
  }
  const std::string path_ = ::testing::TempDir() + "/environment." + std::to_string(getpid());
};

TEST_F(EnvironmentTest, EveryOptionHasAVariableOfItsOwn) {
  std::set<std::string> variables;
  std::vector<std::string> environment;
  for (const ConfigOption& option : ConfigOptions()) {
    EXPECT_TRUE(variables.insert(VariableOf(option.key)).second) << option.key;
    environment.push_back(VariableOf(option.key) + "=" + option.default_value);
  }
  EXPECT_THAT(Load(environment).problems, IsEmpty());
}

TEST_F(EnvironmentTest, AVariableWinsOverTheFileAndYieldsToTheCommandLine) {
  const LoadedConfig loaded = LoadConfigWithEnvironment(
      FileWith("shards: 3\nnode: {id: 4, rack: file}\n"),
      {"JANGADA_SET_NODE_ID=5", "JANGADA_SET_NODE_RACK=variable"}, {"node.rack=a=b"});
  EXPECT_THAT(loaded.problems, IsEmpty());
  EXPECT_EQ(loaded.config.shards, 3);
  EXPECT_EQ(loaded.config.node.id, 5);
  EXPECT_EQ(loaded.config.node.rack, "a=b");
}

TEST_F(EnvironmentTest, TheVariablesOfClientsAndOfServicesAreIgnored) {
  const LoadedConfig loaded =
      Load({"JANGADA_TLS_DIR=certs/admin", "JANGADA_PORT=tcp://x:1", "odd"});
  EXPECT_THAT(loaded.problems, IsEmpty());
  EXPECT_EQ(loaded.config.tls.dir, "");
}

TEST_F(EnvironmentTest, AMisspelledVariableIsAProblem) {
  EXPECT_THAT(Load({"JANGADA_SET_CLUSTER_SEEDNODES=1@a:1"}).problems,
              ElementsAre(HasSubstr("did you mean JANGADA_SET_CLUSTER_SEED_NODES?")));
  EXPECT_THAT(Load({"JANGADA_SET_=1"}).problems, ElementsAre(HasSubstr("no such option")));
}

TEST_F(EnvironmentTest, KafkasVariablesAreLedToOurs) {
  for (const std::string name : {"", "KAFKA_", "KAFKA_CFG_"}) {
    EXPECT_THAT(Load({"JANGADA_SET_" + name + "NUM_PARTITIONS=3"}).problems,
                ElementsAre(HasSubstr("JANGADA_SET_KAFKA_DEFAULT_PARTITIONS")));
  }
  EXPECT_THAT(Load({"JANGADA_SET_LOG_RETENTION_BYTES=1"}).problems,
              ElementsAre(HasSubstr("retention.bytes")));
}

TEST_F(EnvironmentTest, QuotesThatAnEnvFileHasKeptAreNamed) {
  EXPECT_THAT(Load({"JANGADA_SET_SHARDS=\"2\""}).problems, ElementsAre(HasSubstr("quotes")));
  EXPECT_THAT(ConfigWarnings(Load({"JANGADA_SET_DATA_DIR='/data'"}).config),
              ::testing::Contains(HasSubstr("data_dir")));
}

TEST_F(EnvironmentTest, FilesMeanWhatEditorsShowAndToolsOfYamlMeant) {
  EXPECT_EQ(
      Load({"JANGADA_SET_NODE_RACK_FILE=" + FileWith("\xef\xbb\xbfnorth\r\n")}).config.node.rack,
      "north");
  const Config::Console console{.password_file = FileWith("\xef\xbb\xbf"
                                                          "correct horse battery\r\n")};
  EXPECT_EQ(ReadConsolePassword(console).value(), "correct horse battery");
  EXPECT_EQ(Load({"JANGADA_SET_TLS_HTTP_MODE=false"}).config.tls.http_mode, "off");
}

TEST_F(EnvironmentTest, AValueMayComeFromAFile) {
  const std::string from_file = "JANGADA_SET_NODE_RACK_FILE=" + FileWith("zone-b\n");
  EXPECT_EQ(Load({from_file}).config.node.rack, "zone-b");
  EXPECT_EQ(Load({"JANGADA_SET_LOG_FILE=" + path_}).config.log.file, path_);
  EXPECT_THAT(Load({from_file, "JANGADA_SET_NODE_RACK=a"}).problems,
              ElementsAre(HasSubstr("both")));
  EXPECT_THAT(Load({from_file + ".absent"}).problems, ElementsAre(HasSubstr("readable")));
  FileWith("");
  EXPECT_THAT(Load({from_file}).problems, IsEmpty());
  FileWith(std::string(70'000, 'x'));
  EXPECT_THAT(Load({from_file}).problems, ElementsAre(HasSubstr("64 KiB")));
}

TEST_F(EnvironmentTest, APodsOrdinalGivesTheId) {
  EXPECT_EQ(Load({"JANGADA_SET_NODE_POD_NAME=log-2-0"}).config.node.id, 1);
  const LoadedConfig loaded = Load({"JANGADA_SET_NODE_POD_NAME=log-11"});
  EXPECT_EQ(loaded.config.node.id, 12);
  EXPECT_THAT(ParseConfig(ConfigToText(loaded.config), "printed", {}).problems, IsEmpty());
  for (const std::string name : {"log", "7", "log-", "log-x1", "log-99999999999"}) {
    EXPECT_THAT(Load({"JANGADA_SET_NODE_POD_NAME=" + name}).problems,
                ElementsAre(HasSubstr("ordinal")));
  }
  EXPECT_THAT(Load({"JANGADA_SET_NODE_POD_NAME=log-0", "JANGADA_SET_NODE_ID=2"}).problems,
              ElementsAre(HasSubstr("remove one of them")));
}

}  // namespace
}  // namespace jangada::server
