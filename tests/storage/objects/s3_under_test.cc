#include "tests/storage/objects/s3_under_test.h"

#include <spawn.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <chrono>
#include <map>
#include <nlohmann/json.hpp>
#include <vector>

namespace jangada::storage {

void S3UnderTest::Post(Callback<> task) {
  const std::lock_guard lock(mutex_);
  tasks_.push_back(std::move(task));
  posted_.notify_one();
}

void S3UnderTest::RunUntil(const std::function<bool()>& condition) {
  while (!condition()) {
    std::unique_lock lock(mutex_);
    CHECK(posted_.wait_for(lock, std::chrono::seconds(90), [this] { return !tasks_.empty(); }));
    Callback<> task = std::move(tasks_.front());
    tasks_.pop_front();
    lock.unlock();
    task();
  }
}

S3Options OptionsFromJson(const std::string& json) {
  static int prefixes = 0;
  const auto access = nlohmann::json::parse(json);
  std::map<std::string, std::string> values;
  for (const std::string& setting : access.at("settings").get<std::vector<std::string>>()) {
    const size_t name = setting.find('.') + 1;
    const size_t equals = setting.find('=');
    values[setting.substr(name, equals - name)] = setting.substr(equals + 1);
  }
  return {.url = values["url"] + std::to_string(getpid()) + "/test " + std::to_string(++prefixes),
          .endpoint = values["endpoint"],
          .region = values["region"],
          .ca_file = values["ca_file"],
          .credentials_file = values["credentials_file"],
          .sts_endpoint = values["sts_endpoint"],
          .instance_metadata_url = values["instance_metadata_url"],
          .environment = access.at("environment").get<std::map<std::string, std::string>>(),
          .timing = {.first_backoff_ms = 1}};
}

StandIn::StandIn(bool tls) {
  std::array<int, 2> ends{};
  CHECK_EQ(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data()), 0);
  posix_spawn_file_actions_t actions;
  posix_spawn_file_actions_init(&actions);
  posix_spawn_file_actions_adddup2(&actions, ends[1], STDIN_FILENO);
  posix_spawn_file_actions_adddup2(&actions, ends[1], STDOUT_FILENO);
  posix_spawn_file_actions_addchdir_np(&actions, JANGADA_SOURCE_DIR);
  std::vector<std::string> words = {"python3", "-B", "-m", "tests.fixture.s3_stand_in"};
  if (tls) words.emplace_back("--tls");
  std::vector<char*> arguments;
  for (std::string& word : words) arguments.push_back(word.data());
  arguments.push_back(nullptr);
  CHECK_EQ(posix_spawnp(&child_, "python3", &actions, nullptr, arguments.data(), environ), 0);
  posix_spawn_file_actions_destroy(&actions);
  close(ends[1]);
  socket_ = ends[0];
  ReadLine();
}

StandIn::~StandIn() {
  close(socket_);  // it ends with its stdin
  waitpid(child_, nullptr, 0);
}

StandIn& StandIn::Shared() {
  static StandIn shared;
  shared.SetFaults("{}");
  return shared;
}

std::string StandIn::ReadLine() {
  std::string line;
  for (char c = 0; c != '\n'; line += c) CHECK_EQ(read(socket_, &c, 1), 1);
  line.pop_back();
  return line;
}

std::string StandIn::Call(const std::string& method, const std::string& arguments) {
  const std::string line = "[\"" + method + "\", " + arguments + "]\n";
  CHECK_EQ(write(socket_, line.data(), line.size()), std::ssize(line));
  return ReadLine();
}

void StandIn::FailNext(const std::string& fault, int times) {
  Call("fail_next", nlohmann::json{{"fault", fault}, {"times", times}}.dump());
}

int64_t StandIn::Count(const std::string& name) {
  return nlohmann::json::parse(Call("counts")).value(name, int64_t{0});
}

void StandIn::AwaitCount(const std::string& name, int64_t least) {
  CHECK(Call("await_count", nlohmann::json{{"name", name}, {"least", least}}.dump()) == "true");
}

S3Options StandIn::Options(const std::string& credentials) {
  const auto access =
      nlohmann::json::parse(Call("for_nodes", nlohmann::json{{"credentials", credentials}}.dump()));
  return OptionsFromJson(
      nlohmann::json{{"settings", access[0]}, {"environment", access[1]}}.dump());
}

}  // namespace jangada::storage
