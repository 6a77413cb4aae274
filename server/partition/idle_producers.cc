#include "server/partition/idle_producers.h"

#include <algorithm>
#include <utility>

namespace jangada::server {

std::vector<Producers::Idle> IdleProducers::Check(const Producers& producers, int64_t now_us,
                                                  std::span<const Rule> rules) {
  std::vector<Producers::Idle> idle;
  std::vector<Mark> marks;
  auto mark = marks_.begin();
  size_t younger = producers.size();
  for (const Producers::Producer& producer : producers.ByAge()) {
    --younger;
    while (mark != marks_.end() && mark->offset < producer.last_offset()) ++mark;
    const int64_t since_us = mark == marks_.end() ? now_us : mark->time_us;
    if (marks.empty() || marks.back().time_us != since_us) marks.push_back({.time_us = since_us});
    marks.back().offset = producer.last_offset();
    const auto lets_go = [&](const Rule& rule) {
      return now_us - since_us >= rule.idle_us && younger >= rule.kept;
    };
    if (std::ranges::any_of(rules, lets_go))
      idle.push_back({producer.id(), producer.last_offset()});
  }
  marks_ = std::move(marks);
  return idle;
}

}  // namespace jangada::server
