// Director: takes one step after the other with a cluster. Each call runs the world until it is
// answered, or until the run has failed. One thread.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "tests/sim/choice.h"
#include "tests/sim/cluster.h"
#include "tests/sim/durations.h"

namespace jangada::sim {

class Director {
 public:
  static constexpr int64_t kPatienceUs = 60 * kSecond;
  template <class T>
  using Question = std::function<void(SimNode&, Callback<Result<T>>)>;

  Director(Cluster& cluster, Random random) : cluster_(cluster), random_(random) {}

  void RunFor(int64_t us) {
    const int64_t end_us = world_.now_us() + us;
    while (world_.Step(end_us)) {
    }
  }

  /// Until `why_not` is empty. kTimeout, with what it said last.
  Status Await(const std::function<std::string()>& why_not, int64_t every_us = 200 * kMs) {
    const int64_t end_us = world_.now_us() + kPatienceUs;
    for (std::string why = why_not(); !why.empty(); why = why_not()) {
      if (world_.stopped() || world_.now_us() >= end_us) return Error{ErrorCode::kTimeout, why};
      RunFor(every_us);
    }
    return {};
  }

  /// One try.
  template <class T>
  Result<T> Ask(NodeId node, const Question<T>& question) {
    const auto answer = std::make_shared<std::optional<Result<T>>>();
    cluster_.client_network().AskNode<T>(node, kPatienceUs / 4, question,
                                         [answer](Result<T> got) { *answer = std::move(got); });
    while (!*answer && world_.Step(INT64_MAX)) {
    }
    return answer->value_or(Error{ErrorCode::kShuttingDown, "the run has failed"});
  }

  /// Asks the group's leader, or else any node, until one answers without an error.
  template <class T>
  Result<T> Insist(const Question<T>& question, std::optional<GroupId> group = {}) {
    Result<T> answer = Error{ErrorCode::kUnavailable, "not asked"};
    const auto ask = [&] {
      const NodeId any = OneOf(cluster_.ids(), random_);
      answer = Ask<T>(group ? cluster_.LeaderOf(*group).value_or(any) : any, question);
      return answer.ok() ? "" : "it is answered: " + answer.error().message;
    };
    TRY(Await(ask, 50 * kMs));
    return answer;
  }

 private:
  Cluster& cluster_;
  World& world_ = cluster_.world();
  Random random_;
};

}  // namespace jangada::sim
