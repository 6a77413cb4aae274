// SelfCheck: makes a node's SelfReport. Every few seconds it checks the node's footing, on a thread
// of its own, where a disk that hangs holds up nobody. A fault is reported, and logged, once two
// checks in a row have found it: files are replaced in several steps. Any thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <string>
#include <vector>

#include "base/thread_executor.h"
#include "server/node/checks/footing.h"
#include "server/node/checks/run_history.h"
#include "server/node/node_services.h"
#include "server/reports/self_report.h"

namespace jangada::storage {
class RocksLogStore;
}

namespace jangada::server {

class TlsContext;
namespace security {
class Security;
}

class SelfCheck {
 public:
  struct Context {  // all outlive the check
    const Config& config;
    NodeServices& services;
    const storage::RocksLogStore& store;
    const security::Security& security;
    const RunHistory& runs;
    const TlsContext* tls = nullptr;
    std::function<LoadedConfig()> load_config = {};  // as at the start; may be empty
  };

  explicit SelfCheck(Context context);
  ~SelfCheck() { thread_.Stop(); }

  /// From now on the node serves clients, and its options are those of the cluster.
  void OnCurrent();
  /// The options in force have changed.
  void OnConfig(const Config& now);
  /// Never waits.
  SelfReport Report() const;

 private:
  struct Found {
    troubles::Report fault;
    int64_t since_us = 0;
    bool is_confirmed = false;
  };

  void Look();
  footing::Faults FindFaults();
  void CheckOptions(footing::Faults& faults) const;
  void CheckTopics(footing::Faults& faults) const;
  void NoteRefusals();

  const Context context_;
  const footing::FolderId folder_ = footing::IdOf(context_.config.data_dir);
  const std::vector<SelfReport::Listener> listeners_;

  // Owned by the thread.
  std::vector<std::string> missing_;  // files of the store, at the last look
  std::map<const troubles::Trouble*, uint64_t> refusals_;

  mutable std::mutex mutex_;
  std::map<std::string, Found> found_;                 // by what
  std::map<std::string, std::string> shared_options_;  // empty until the node is current

  ThreadExecutor thread_{"self-check"};
  const int64_t began_us_ = thread_.NowUs();
};

}  // namespace jangada::server
