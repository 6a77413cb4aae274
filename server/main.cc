// jangada-server: one node of a cluster. Reads its configuration, starts the Node, and waits for
// SIGTERM or SIGINT (a clean stop: drains and hands over; exit 0) or for a reason to end at once
// (exit 1, the reason as one sentence on stderr and in the log). SIGHUP opens log.file anew;
// without one it means that the terminal is gone, and stops the node, except under systemd. There a
// wrong configuration is exit 78 (EX_CONFIG), so that systemd knows that a restart will not help.
#include <spdlog/sinks/basic_file_sink.h>
#include <spdlog/sinks/dist_sink.h>
#include <spdlog/sinks/stdout_sinks.h>
#include <spdlog/spdlog.h>
#include <sys/resource.h>
#include <sysexits.h>
#include <syslog.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <csignal>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <functional>
#include <future>
#include <iostream>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "base/log.h"
#include "base/version.h"
#include "server/config/config.h"
#include "server/config/environment.h"
#include "server/config/log_level.h"
#include "server/console/decoder/decoder_main.h"
#include "server/node/identity/restore.h"
#include "server/node/node.h"
#include "server/node/process/async_logger.h"
#include "server/node/process/health_check.h"
#include "server/node/process/libraries.h"
#include "server/node/process/service_manager.h"

#if defined(__SANITIZE_ADDRESS__)
#include <sanitizer/lsan_interface.h>
#endif

namespace {

using jangada::Error;
using jangada::Status;
using jangada::server::Config;
using jangada::server::HasServiceManager;
using jangada::server::LoadedConfig;
using jangada::server::Node;
using jangada::server::ServiceManager;
using jangada::server::StderrIsJournal;

/// Why the process should end: an error, or nothing (it was asked to).
class EndSignal {
 public:
  void Raise(std::optional<Error> why) {
    const std::lock_guard lock(mutex_);
    if (!raised_) why_.set_value(std::move(why));
    raised_ = true;
  }
  std::optional<Error> Wait() { return why_.get_future().get(); }

 private:
  std::mutex mutex_;
  bool raised_ = false;
  std::promise<std::optional<Error>> why_;
};

constexpr char kLogPattern[] = "%Y-%m-%dT%H:%M:%S.%e%z %l %v";

/// What tells the journal the priority of a line.
std::string JournalPrefix(spdlog::level::level_enum level) {
  constexpr int kPriorities[spdlog::level::n_levels] = {LOG_DEBUG, LOG_DEBUG, LOG_INFO, LOG_WARNING,
                                                        LOG_ERR,   LOG_CRIT,  LOG_INFO};
  return "<" + std::to_string(kPriorities[level]) + ">";
}

/// Lines without time and level, which the journal keeps in fields of its own.
class JournalFormatter final : public spdlog::formatter {
 public:
  void format(const spdlog::details::log_msg& line, spdlog::memory_buf_t& out) override {
    out.append(JournalPrefix(line.level));
    out.append(line.payload);
    out.push_back('\n');
  }
  std::unique_ptr<spdlog::formatter> clone() const override {
    return std::make_unique<JournalFormatter>();
  }
};

void PrintError(const std::string& sentence) {
  std::cerr << (StderrIsJournal() ? JournalPrefix(spdlog::level::err) : "") + sentence + "\n";
}

/// Where the log goes.
class LogSink {
 public:
  /// `file`: empty for stderr.
  explicit LogSink(std::string file) : file_(std::move(file)) {}

  /// Begins, or goes on in a new file of the same name where somebody has renamed the old one. May
  /// throw spdlog_ex; then all is as it was.
  void Open() {
    std::shared_ptr<spdlog::sinks::sink> sink = std::make_shared<spdlog::sinks::stderr_sink_mt>();
    if (has_file()) sink = std::make_shared<spdlog::sinks::basic_file_sink_mt>(file_);
    sink->set_pattern(kLogPattern);
    if (!has_file() && StderrIsJournal()) sink->set_formatter(std::make_unique<JournalFormatter>());
    sink_->set_sinks({std::move(sink)});
  }
  void OpenAnew() {
    try {
      Open();
      jangada::log::Info("reopened the log file");
    } catch (const spdlog::spdlog_ex& error) {
      jangada::log::Error(
          "cannot reopen the log file; logging continues in the old one reason=\"{}\"",
          error.what());
    }
  }

  bool has_file() const { return !file_.empty(); }
  spdlog::sink_ptr sink() const { return sink_; }

 private:
  const std::string file_;
  const std::shared_ptr<spdlog::sinks::dist_sink_mt> sink_ =
      std::make_shared<spdlog::sinks::dist_sink_mt>();
};

/// Waits for a signal that means the end. Any thread, with the signals blocked.
int AwaitEnd(const sigset_t& signals, LogSink& log) {
  while (true) {
    int signal = 0;
    sigwait(&signals, &signal);
    if (signal != SIGHUP || !log.has_file()) return signal;
    log.OpenAnew();
  }
}

/// The last lines say why a node ended.
void FinishLog() {
  for (const spdlog::sink_ptr& sink : spdlog::default_logger()->sinks()) {
    if (auto* side = dynamic_cast<jangada::server::AsyncLogger*>(sink.get())) side->Finish();
  }
}

/// Signals go to a thread of their own; call before any other thread starts.
void WatchSignals(EndSignal& end, LogSink& log) {
  sigset_t signals;
  sigemptyset(&signals);
  for (const int signal : {SIGTERM, SIGINT}) sigaddset(&signals, signal);
  struct sigaction hangup{};
  sigaction(SIGHUP, nullptr, &hangup);  // ignored, if nohup says so
  if (log.has_file() || hangup.sa_handler != SIG_IGN) sigaddset(&signals, SIGHUP);
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);
  std::thread([signals, &end, &log] {
    jangada::log::Info("received signal=SIG{}", sigabbrev_np(AwaitEnd(signals, log)));
    end.Raise(std::nullopt);
    int second = AwaitEnd(signals, log);  // whoever sent it does not want to wait
    while (second == SIGHUP)
      second = AwaitEnd(signals, log);  // but a terminal that goes says so twice
    jangada::log::Warn("exiting before shutdown is complete signal=SIG{}", sigabbrev_np(second));
    FinishLog();
    _exit(1);
  }).detach();
}

bool SetUpLog(const Config& config, LogSink& log) {
  try {
    log.Open();
  } catch (const spdlog::spdlog_ex& error) {
    PrintError(std::string("log.file: cannot be opened: ") + error.what());
    return false;
  }
  auto side = std::make_shared<jangada::server::AsyncLogger>(log.sink());
  spdlog::set_default_logger(std::make_shared<spdlog::logger>("jangada", std::move(side)));
  return jangada::server::SetLogLevel(config.log.level)
      .ok();  // the loader let no other word through
}

[[noreturn]] void EndAtOnce(const Error& error, int exit_code = 1) {
  jangada::log::Critical("the node ends reason=\"{}\"", error.message);
  FinishLog();
  PrintError("jangada-server: " + error.message);
  _exit(exit_code);  // no destructors: after a failed sync nothing more may be written
}

/// After the node is destroyed. Threads of gRPC and RocksDB may outlive it, and exit() would
/// destroy the libraries' static objects under them.
[[noreturn]] void EndWithoutStaticDestructors(int exit_code) {
  FinishLog();
#if defined(__SANITIZE_ADDRESS__)
  __lsan_do_leak_check();  // as exit() does
#endif
  _exit(exit_code);
}

/// Scripts rely on exit 1; only a unit of Type=notify gets a code of its own.
int WrongConfigExitCode() { return HasServiceManager() ? EX_CONFIG : 1; }

int Run(const Config& config, std::function<LoadedConfig()> load_config) {
  // Whoever reads stderr may go away (a pager, a log collector that restarts): lines are lost then,
  // not the node.
  std::signal(SIGPIPE, SIG_IGN);
  // There is no terminal to lose, and logrotate may find a file that the node no longer logs to.
  if (HasServiceManager() && config.log.file.empty()) std::signal(SIGHUP, SIG_IGN);
  // Live as long as the process: the signal thread refers to them.
  static LogSink log(config.log.file);
  static EndSignal end;
  if (!SetUpLog(config, log)) return 1;
  jangada::server::LogVersions(config);
  WatchSignals(end, log);
  Node node(config, [](const Error& error) { end.Raise(error); }, std::move(load_config));
  if (const Status started = node.Start(); !started.ok()) {
    const bool is_misconfigured = started.error().code == jangada::ErrorCode::kInvalidArgument;
    node.RecordFailure(started.error());
    EndAtOnce(started.error(), is_misconfigured ? WrongConfigExitCode() : 1);
  }
  auto service_manager = HasServiceManager() ? std::make_unique<ServiceManager>(node) : nullptr;
  if (const auto why = end.Wait()) {
    node.RecordFailure(*why);
    EndAtOnce(*why);
  }
  service_manager.reset();
  node.Stop();
  return 0;
}

/// The usual soft limit of 1,024 is less than a node's connections and segments need.
void RaiseOpenFileLimit() {
  rlimit limit{};
  if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return;
  limit.rlim_cur = limit.rlim_max;
  setrlimit(RLIMIT_NOFILE, &limit);
}

std::vector<std::string> Environment() {
  std::vector<std::string> entries;
  for (char** entry = environ; *entry != nullptr; ++entry) entries.emplace_back(*entry);
  return entries;
}

/// Prints the page, or why there is none. The exit code is a container's: 0 healthy, 1 not.
int CheckPage(const Config& config, const std::string& path) {
  std::signal(SIGPIPE, SIG_IGN);
  const jangada::server::FetchedPage page = jangada::server::FetchOwnPage(config, path);
  std::cout << config.http.listen.ToString() << path << ": " << page.text
            << (page.text.ends_with('\n') ? "" : "\n");
  return page.ok ? 0 : 1;
}

int MarkAsRestored(const Config& config, const std::string& name) {
  const jangada::Result<jangada::Uuid> cluster_id =
      jangada::server::MarkFolderAsRestored(config.data_dir, config.self(), name);
  if (!cluster_id.ok()) {
    PrintError("jangada-server: " + cluster_id.error().message);
    return 1;
  }
  std::cout << "node " << config.node.id << " is restored as '" << name << "', in cluster "
            << *cluster_id << "\nDo the same on every other node. Then start them, with all of "
            << "them in cluster.seed_nodes.\n";
  return 0;
}

}  // namespace

int main(int argc, char** argv) {
  namespace console = jangada::server::console;
  if (argc == 2 && argv[1] == console::kDecoderArgument) return console::RunDecoder();
  jangada::server::PrepareLibraries();
  CLI::App app("A node of a Jangada cluster: a Raft-replicated, partitioned log.",
               "jangada-server");
  app.set_version_flag("--version", jangada::VersionAndCommit());
  std::string file;
  std::vector<std::string> settings;
  std::optional<std::string> restore;
  bool print = false;
  bool check_ready = false;
  bool check_alive = false;
  app.add_option("--config", file, "YAML file; without one, a one-node cluster at default ports");
  app.add_option("--set", settings,
                 "one option, key=value; may be repeated, and wins over the file")
      ->type_name("KEY=VALUE")
      ->allow_extra_args(false);
  app.add_flag("--print-config", print,
               "print every option as the node would run with it, and exit");
  app.add_flag("--check-ready", check_ready,
               "ask the running node for /readyz/node, and exit with 0 if it is ready");
  app.add_flag("--check-alive", check_alive, "the same for /healthz")->excludes("--check-ready");
  app.add_option("--restore", restore,
                 "mark data_dir as restored from a backup, and exit; give all nodes one new name")
      ->type_name("NAME")
      ->excludes("--print-config", "--check-ready", "--check-alive");
  try {
    app.parse(argc, argv);
  } catch (const CLI::CallForHelp&) {
    // Not as the footer of CLI11, whose newer versions remove the indentation.
    std::cout << app.help()
              << "\nA variable such as JANGADA_SET_NODE_ID=2 sets an option too, and\n"
                 "JANGADA_SET_NODE_ID_FILE names a file with its value. Both win over --config.\n\n"
                 "Options of the configuration:\n"
              << jangada::server::ConfigHelp();
    return 0;
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? 0 : 2;
  }
  std::function<LoadedConfig()> load_config = [file, settings, environment = Environment()] {
    return jangada::server::LoadConfigWithEnvironment(
        file.empty() ? std::nullopt : std::optional(file), environment, settings);
  };
  const LoadedConfig loaded = load_config();
  // A health check does not see the node's --set, without which the rest may have problems.
  if (check_ready || check_alive) {
    return CheckPage(loaded.config, check_ready ? "/readyz/node" : "/healthz");
  }
  if (!loaded.ok()) {
    for (const std::string& problem : loaded.problems) PrintError(problem);
    return WrongConfigExitCode();
  }
  if (print) {
    std::cout << jangada::server::ConfigToText(loaded.config);
    return 0;
  }
  if (restore) return MarkAsRestored(loaded.config, *restore);
  RaiseOpenFileLimit();
  // A pipe can be read only once.
  if (std::error_code ignored; !file.empty() && !std::filesystem::is_regular_file(file, ignored)) {
    load_config = nullptr;
  }
  EndWithoutStaticDestructors(Run(loaded.config, std::move(load_config)));
}
