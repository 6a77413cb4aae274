#include "server/kafka/handlers/share_groups.h"

#include <utility>

namespace jangada::server::kafka {

void SurveyEach(Broker& broker, std::vector<std::string> names, Callback<QueueSurveys> done,
                QueueSurveys so_far) {
  if (so_far.empty()) {
    const ClusterMetadataPtr metadata = broker.metadata();
    std::erase_if(names,
                  [&metadata](const std::string& name) { return !IsQueue(*metadata, name); });
    std::ranges::sort(names);
    names.erase(std::unique(names.begin(), names.end()), names.end());
  }
  if (names.empty()) return done(std::move(so_far));
  const std::string name = std::move(names.back());
  names.pop_back();
  broker.queues().Survey(name, [&broker, name, names = std::move(names), done = std::move(done),
                                so_far = std::move(so_far)](QueueSurvey survey) mutable {
    so_far[name] = std::move(survey);
    SurveyEach(broker, std::move(names), std::move(done), std::move(so_far));
  });
}

Code ShareGroupCodeOf(ErrorCode code) {
  switch (code) {
    case ErrorCode::kNotFound: return Code::kGroupIdNotFound;
    case ErrorCode::kFailedPrecondition: return Code::kNonEmptyGroup;
    case ErrorCode::kInvalidArgument: return Code::kInvalidRequest;
    case ErrorCode::kUnsupportedVersion: return Code::kUnsupportedVersion;
    case ErrorCode::kUnknownTopic: return Code::kUnknownTopicOrPartition;
    default: return Code::kCoordinatorNotAvailable;
  }
}

}  // namespace jangada::server::kafka
