#include "server/broker/internal_topic.h"

#include <utility>

#include "base/log.h"

namespace jangada::server {

void InternalTopic::Make(Callback<Status> done) {
  {
    const std::lock_guard lock(mutex_);
    waiting_.push_back(std::move(done));
    if (waiting_.size() > 1) return;  // it is being made
  }
  if (const auto there = broker_.metadata()->FindTopic(options_.name)) {
    if (there->kind == options_.kind) return OnMade({});
    return OnMade(Error{ErrorCode::kFailedPrecondition,
                        std::string("there is an ordinary topic '") + options_.name +
                            "'; delete it so that " + options_.keeps + " can be stored"});
  }
  broker_.CreateTopic(
      {.name = options_.name,
       .kind = options_.kind,
       .partitions = options_.partitions,
       .assignment = {},
       .configs = {}},
      [this](const Result<Uuid>& made) { OnMade(made.ok() ? Status() : made.error()); });
}

/// Whoever is refused tries again soon, so only a new reason is worth a line.
void InternalTopic::OnMade(const Status& made) {
  std::vector<Callback<Status>> waiting;
  const std::string reason = made.ok() ? "" : made.error().message;
  bool is_news = false;
  {
    const std::lock_guard lock(mutex_);
    waiting = std::exchange(waiting_, {});
    is_news = std::exchange(last_reason_, reason) != reason;
  }
  if (is_news && !made.ok()) {
    log::Warn("the topic of the {} was not created reason=\"{}\"", options_.keeps, reason);
  }
  for (Callback<Status>& done : waiting) done(made);
}

}  // namespace jangada::server
