// RefusingTopics: the topics whose last batch on this node was refused by the topic's own rules,
// such as its largest size or its limits on timestamps. A wrong setting looks like that, and stops
// every producer. Like base/troubles.h, it belongs to the process. Any thread.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "base/result.h"

namespace jangada::server::refusing_topics {

void OnRefused(const std::string& topic, ErrorCode why, int64_t now_ms);
/// Costs one load while no topic refuses.
void OnAccepted(const std::string& topic);

/// A few of them, each until a minute after its last refusal.
std::map<std::string, ErrorCode> List(int64_t now_ms);

}  // namespace jangada::server::refusing_topics
