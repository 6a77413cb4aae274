// What the handlers of the operators' requests about share groups have in common. Any thread.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "server/broker/queue_broker.h"
#include "server/kafka/call.h"

namespace jangada::server::kafka {

using QueueSurveys = std::map<std::string, QueueSurvey>;

/// Of those names that are queues, one after the other.
void SurveyEach(Broker& broker, std::vector<std::string> names, Callback<QueueSurveys> done,
                QueueSurveys so_far = {});

/// Of a change of a whole share group.
Code ShareGroupCodeOf(ErrorCode code);

inline const char* ShareGroupState(size_t members) { return members == 0 ? "Empty" : "Stable"; }

}  // namespace jangada::server::kafka
