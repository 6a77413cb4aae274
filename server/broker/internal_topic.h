// InternalTopic: makes one of the cluster's own topics at its first use, once for all who wait for
// it meanwhile. Any thread.
#pragma once

#include <mutex>
#include <string>
#include <vector>

#include "server/broker/broker.h"

namespace jangada::server {

class InternalTopic {
 public:
  struct Options {
    const char* name = "";
    TopicKind kind = TopicKind::kGroups;
    const char* keeps = "";  // "consumer groups"
    int32_t partitions = 16;
  };

  /// `broker` outlives it.
  InternalTopic(const Options& options, Broker& broker) : options_(options), broker_(broker) {}

  /// kFailedPrecondition: it cannot be made until somebody acts, and the sentence says how. After
  /// any other answer the caller looks at the metadata: another node may have made it.
  void Make(Callback<Status> done);

 private:
  void OnMade(const Status& made);

  const Options options_;
  Broker& broker_;

  std::mutex mutex_;
  // Guarded by mutex_.
  std::vector<Callback<Status>> waiting_;
  std::string last_reason_;  // why it was not made, last; empty: it was
};

}  // namespace jangada::server
