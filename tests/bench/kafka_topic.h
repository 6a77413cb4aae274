// What kafka_load asks of a cluster about topics. librdkafka's C++ face can't, its C face can.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

/// Settings of librdkafka that every client gets, such as those of a login. Set before the first.
std::map<std::string, std::string>& CommonSettings();

/// Makes it and waits until every partition has a leader. Empty: done; else why not. A topic that
/// exists is as good.
std::string CreateTopic(const std::string& bootstrap, const std::string& topic, int32_t partitions,
                        int32_t replicas, const std::map<std::string, std::string>& configs);

/// The node that leads each partition; -1: nobody. Empty: there is no such topic.
std::vector<int32_t> LeadersOf(const std::string& bootstrap, const std::string& topic);
