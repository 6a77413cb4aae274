#include "client/mirror/source/survey.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <set>
#include <utility>

#include "client/mirror/clock.h"

namespace jangada::client::mirror {
namespace {

/// Each answer lists all partitions, so the rounds of a running mirror do not ask every broker.
/// This covers three brokers and a load balancer.
constexpr size_t kAskedOfSome = 4;
/// Once one broker has answered, a call is awaited for so long, or for twice that one's time.
constexpr int64_t kLeastAwaitedUs = 1'000'000;
/// With Brokers::kAll, a broker that every answer lists is awaited for so long.
constexpr int64_t kListedAwaitedUs = 10'000'000;
constexpr int64_t kLookAtCallsEveryUs = 2'000;

Result<BrokerView> AskForView(SourceConnection* broker, const NamePattern& topics) {
  kafka::MetadataRequest request;
  request.allow_auto_topic_creation = false;
  const bool was_open = broker->is_open();
  auto metadata = broker->Call(request, kMetadataVersions);
  // The broker may have restarted since the last round, or closed an idle connection.
  if (!metadata.ok() && was_open && metadata.error().message.ends_with("closed the connection"))
    metadata = broker->Call(request, kMetadataVersions);
  if (!metadata.ok()) return metadata.error();
  if (metadata->brokers.empty()) return Error{ErrorCode::kUnavailable, "the source is starting"};
  return ViewOf(broker->address(), *metadata, topics);
}

}  // namespace

struct Survey::Round {
  bool asks_all = false;
  std::set<std::string> known = {};
  std::vector<Line*> unasked = {};  // some may still be busy with an earlier round's call
  std::vector<Line*> asked = {};    // and have not answered
  std::vector<BrokerView> views = {};
  std::optional<Error> failure = {};
  int64_t awaited_us = kLeastAwaitedUs;

  bool Awaits(const Line* line) const {
    const auto lists_it = [line](const BrokerView& view) {
      return view.cluster.Lists(line->connection->address());
    };
    const bool is_needed = asks_all && std::ranges::all_of(views, lists_it);
    return SteadyUs() - line->called_us < std::max(awaited_us, is_needed ? kListedAwaitedUs : 0);
  }
  size_t Awaited(const std::vector<Line*>& lines) const {
    return static_cast<size_t>(
        std::ranges::count_if(lines, [this](const Line* line) { return Awaits(line); }));
  }
  bool HasEnded() const {
    if (views.empty()) return asked.empty() && unasked.empty();
    return Awaited(asked) == 0 && (!asks_all || Awaited(unasked) == 0);
  }
};

bool Survey::Line::IsBusy() const {
  return call.valid() && call.wait_for(std::chrono::seconds(0)) != std::future_status::ready;
}

Result<MergedView> Survey::Ask(const NamePattern& topics, Brokers brokers) {
  Round round{.asks_all = brokers == Brokers::kAll};
  for (const HostPort& address : Candidates()) Enqueue(address, round);
  const Stop never;
  for (Launch(topics, round); !round.HasEnded(); Launch(topics, round)) {
    if (stop_) return Error{ErrorCode::kShuttingDown, "stopped"};
    never.Pause(kLookAtCallsEveryUs);
    Collect(round);
  }
  if (round.views.empty()) {
    Error error = round.failure.value_or(Error{ErrorCode::kUnavailable, "it has no address"});
    if (options_.mechanism.empty() && error.message.ends_with("closed the connection"))
      error.message += "; does it need SASL?";
    return error;
  }
  // The first view decides a tie, and which cluster is meant.
  std::ranges::partition(
      round.views, [this](const BrokerView& view) { return AddressText(view.address) == newest_; });
  MergedView merged = MergeViews(std::move(round.views));
  newest_ = AddressText(merged.newest);
  listed_.clear();
  for (const auto& [id, address] : merged.cluster.brokers) listed_.push_back(address);
  std::erase_if(lines_, [&round](const auto& one) {
    return !round.known.contains(one.first) && !one.second.IsBusy();
  });
  return merged;
}

SourceConnection& Survey::Newest() {
  Line& line = lines_.at(newest_);
  if (line.call.valid()) line.call.wait();  // only after a round that was stopped
  return *line.connection;
}

std::vector<HostPort> Survey::Candidates() {
  std::map<std::string, HostPort> others;
  for (const HostPort& address : listed_) others[AddressText(address)] = address;
  for (const HostPort& address : options_.bootstrap) others[AddressText(address)] = address;
  others.erase(newest_);
  std::vector<HostPort> candidates;
  candidates.reserve(others.size() + 1);
  for (const auto& [name, address] : others) candidates.push_back(address);
  turn_ = candidates.empty() ? 0 : (turn_ + kAskedOfSome - 1) % candidates.size();
  std::ranges::rotate(candidates, candidates.begin() + static_cast<std::ptrdiff_t>(turn_));
  if (!newest_.empty())
    candidates.insert(candidates.begin(), lines_.at(newest_).connection->address());
  return candidates;
}

void Survey::Enqueue(const HostPort& address, Round& round) {
  if (!round.known.insert(AddressText(address)).second) return;
  Line& line = lines_[AddressText(address)];
  if (line.connection == nullptr) {
    line.connection = std::make_unique<SourceConnection>(address, options_,
                                                         [this] { return stop_ || is_closing_; });
  }
  round.unasked.push_back(&line);
}

void Survey::Launch(const NamePattern& topics, Round& round) {
  size_t expected = round.views.size() + round.Awaited(round.asked);
  std::vector<Line*> left;
  for (Line* line : round.unasked) {
    if (line->IsBusy() || (!round.asks_all && expected >= kAskedOfSome)) {
      left.push_back(line);
      continue;
    }
    line->called_us = SteadyUs();
    line->call = std::async(std::launch::async, AskForView, line->connection.get(), topics);
    round.asked.push_back(line);
    ++expected;
  }
  round.unasked = std::move(left);
}

/// The brokers that an answer lists join the round, since the only known one may be cut off.
void Survey::Collect(Round& round) {
  for (Line* line : std::exchange(round.asked, {})) {
    if (line->IsBusy()) {
      round.asked.push_back(line);
      continue;
    }
    Result<BrokerView> view = line->call.get();
    if (!view.ok()) {
      // A refused login says more than a broker that is down.
      if (!round.failure || round.failure->code == ErrorCode::kUnavailable)
        round.failure = view.error();
      continue;
    }
    if (round.views.empty())
      round.awaited_us = std::max(kLeastAwaitedUs, 2 * (SteadyUs() - line->called_us));
    for (const auto& [id, address] : view->cluster.brokers) Enqueue(address, round);
    round.views.push_back(*std::move(view));
  }
}

}  // namespace jangada::client::mirror
