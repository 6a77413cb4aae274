#include "server/kafka/net/listener.h"

#include <algorithm>
#include <boost/asio/as_tuple.hpp>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <chrono>
#include <condition_variable>
#include <future>
#include <map>
#include <mutex>
#include <utility>

#include "base/descriptors.h"
#include "base/log.h"
#include "base/monotonic_wait.h"
#include "base/troubles.h"
#include "server/kafka/dispatcher.h"
#include "server/kafka/net/await.h"
#include "server/kafka/net/session_group.h"
#include "server/net/connection_table.h"
#include "server/net/sockets.h"

namespace jangada::server::kafka {
namespace {

namespace asio = boost::asio;
using asio::ip::tcp;
using boost::system::error_code;
/// Before the next try when there are no file descriptors left.
constexpr auto kAcceptPause = std::chrono::milliseconds(100);

constexpr troubles::Trouble kCannotAccept = {.kind = "connections_refused",
                                             .what = "failed to accept Kafka connections",
                                             .next = "read the kernel's log"};
constexpr troubles::Trouble kTooMany = {
    .kind = "connections_refused",
    .severity = troubles::Severity::kCritical,
    .what = "refused Kafka connections",
    .impact = "it holds kafka.max_connections",
    .next = "find the client that leaks them, or: jangada config set kafka.max_connections=N"};
constexpr troubles::Trouble kTooManyOfAddress = {
    .kind = "connections_refused",
    .what = "refused Kafka connections of one address",
    .impact = "it holds kafka.max_connections_per_address",
    .next = "look whether that client leaks them, or raise the option"};

/// One address that is listened on.
struct Port {
  std::shared_ptr<const ListenerPolicy> policy;
  tcp::acceptor acceptor;
  asio::steady_timer pause{acceptor.get_executor()};
};

}  // namespace

struct Listener::Impl {
  Impl(Dispatcher& dispatcher, const ListenerOptions& options_in, const std::vector<Shard*>& shards)
      : options(options_in) {
    for (Shard* shard : shards) {
      groups.push_back(std::make_unique<SessionGroup>(
          SessionGroup::Context{
              .shard = *shard,
              .dispatcher = dispatcher,
              .options = options,
              .reply_budget = *reply_budget,
              .max_handshakes = std::max<size_t>(1, options.max_handshakes / shards.size())},
          [this](const std::string& address) { Leave(address); }));
    }
  }

  asio::awaitable<void> AcceptLoop(Port& port);
  void OnAccepted(tcp::socket socket, const Port& port, SessionGroup& group);
  /// Counts a connection; nullptr, and nothing is counted, beyond the limits. Else what the clients
  /// of that address may hold together.
  std::shared_ptr<MemoryBudget> Enter(const std::string& address);
  void Leave(const std::string& address);
  bool AwaitNobody(int64_t grace_us);

  const ListenerOptions options;
  // Replies that come late outlive the listener.
  const std::shared_ptr<MemoryBudget> request_bytes = std::make_shared<MemoryBudget>(
      options.max_request_bytes_in_flight,
      std::max(options.max_request_bytes_in_flight, options.max_request_bytes));
  const std::shared_ptr<ReplyBudget> reply_budget =
      std::make_shared<ReplyBudget>(options.max_request_bytes_in_flight,
                                    options.max_request_bytes_in_flight / kKafkaAddressShare);
  std::vector<std::unique_ptr<SessionGroup>> groups;
  bool started = false;
  bool stopped = false;

  // The first shard's thread.
  std::vector<Port> ports;  // the list is constant after Start
  bool closed = options.starts_closed;
  size_t turn = 0;

  std::mutex mutex;  // guards the rest
  std::condition_variable changed;
  int64_t connections = 0;
  int64_t max_connections = options.max_connections;
  int64_t max_connections_per_address = options.max_connections_per_address;
  struct Address {
    int64_t connections = 0;
    std::shared_ptr<MemoryBudget> request_bytes;
  };
  std::map<std::string, Address> by_address;
  size_t accepting = 0;  // ports
};

asio::awaitable<void> Listener::Impl::AcceptLoop(Port& port) {
  tcp::acceptor& acceptor = port.acceptor;
  asio::steady_timer& pause = port.pause;
  while (closed && acceptor.is_open()) {
    pause.expires_at(asio::steady_timer::time_point::max());
    co_await pause.async_wait(kAwait);
  }
  while (acceptor.is_open()) {
    SessionGroup& group = *groups[turn++ % groups.size()];
    auto [error, socket] = co_await acceptor.async_accept(group.io(), kAwait);
    if (!acceptor.is_open()) break;
    if (!error) {
      OnAccepted(std::move(socket), port, group);
      continue;
    }
    if (error == asio::error::connection_aborted) continue;
    troubles::Note(descriptors::AreUsedUp(error.value()) ? descriptors::kNoneLeft : kCannotAccept,
                   error.message());
    pause.expires_after(kAcceptPause);
    co_await pause.async_wait(kAwait);
  }
}

void Listener::Impl::OnAccepted(tcp::socket socket, const Port& port, SessionGroup& group) {
  error_code error;
  const std::string address = socket.remote_endpoint(error).address().to_string();
  std::shared_ptr<MemoryBudget> budget = error ? nullptr : Enter(address);
  if (budget == nullptr) return;  // the socket closes
  if (ConnectionTable* const table = options.connections) {
    const int fd = socket.native_handle();
    const std::optional<FarEnd> end = FarEndOf(fd);
    if (!end || !table->Admit(fd, ConnectionTable::Port::kKafka, *end)) return Leave(address);
  }
  // Shared only because a task must be there until it runs; it is moved out once.
  auto handed_over = std::make_unique<tcp::socket>(std::move(socket));
  group.Post([&group, address, policy = port.policy, budget = std::move(budget),
              handed_over = std::move(handed_over)]() mutable {
    group.Add(std::move(*handed_over), address, std::move(budget), std::move(policy));
  });
}

std::shared_ptr<MemoryBudget> Listener::Impl::Enter(const std::string& address) {
  const std::lock_guard lock(mutex);
  const auto known = by_address.find(address);
  const int64_t from_there = known == by_address.end() ? 0 : known->second.connections;
  const bool room = connections < max_connections && from_there < max_connections_per_address;
  if (!room) {
    troubles::Note(connections < max_connections ? kTooManyOfAddress : kTooMany,
                   "the last from " + address);
    return nullptr;
  }
  ++connections;
  Address& there = by_address[address];
  ++there.connections;
  if (there.request_bytes == nullptr) {
    const size_t limit = options.max_request_bytes_in_flight / kKafkaAddressShare;
    there.request_bytes = std::make_shared<MemoryBudget>(
        limit, std::max(limit, options.max_request_bytes), request_bytes);
  }
  return there.request_bytes;
}

void Listener::Impl::Leave(const std::string& address) {
  const std::lock_guard lock(mutex);
  --connections;
  const auto there = by_address.find(address);
  if (--there->second.connections == 0) by_address.erase(there);
  changed.notify_all();
}

/// False: somebody is still there when the time is up.
bool Listener::Impl::AwaitNobody(int64_t grace_us) {
  std::unique_lock lock(mutex);
  return MonotonicWaitFor(changed, lock, std::chrono::microseconds(grace_us),
                          [this] { return connections == 0 && accepting == 0; });
}

Listener::Listener(Dispatcher& dispatcher, const ListenerOptions& options,
                   std::vector<Shard*> shards)
    : impl_(std::make_unique<Impl>(dispatcher, options, shards)) {}

Listener::~Listener() {
  BeginShutdown();
  AwaitShutdown(0);
}

Status Listener::Listen(const Endpoint& at, ListenerPolicy policy) {
  CHECK(!impl_->started);
  CHECK(policy.tls == TlsMode::kOff || impl_->options.tls != nullptr);
  const Result<Listening> listening =
      ListenOn(at.host, at.port, tcp::acceptor::max_listen_connections);
  if (!listening.ok()) {
    const char* option = policy.name.empty() ? "kafka.listen" : "kafka.listeners";
    return Error{ErrorCode::kUnavailable,
                 CannotListen("Kafka clients", at.ToString(), listening.error(), option)};
  }
  const auto shared_policy = std::make_shared<const ListenerPolicy>(std::move(policy));
  for (const int fd : listening->sockets) {
    const tcp protocol = IsIpv6Socket(fd) ? tcp::v6() : tcp::v4();
    impl_->ports.push_back(
        {shared_policy, tcp::acceptor(impl_->groups.front()->io(), protocol, fd)});
  }
  return {};
}

uint16_t Listener::port() const {
  error_code error;
  const tcp::endpoint endpoint = impl_->ports.at(0).acceptor.local_endpoint(error);
  CHECK(!error);
  return endpoint.port();
}

void Listener::Start() {
  CHECK(!impl_->ports.empty());
  CHECK(!impl_->started);
  impl_->started = true;
  impl_->accepting = impl_->ports.size();
  const auto on_end = [impl = impl_.get()](const std::exception_ptr& thrown) {
    CHECK(thrown == nullptr);
    const std::lock_guard lock(impl->mutex);
    --impl->accepting;
    impl->changed.notify_all();
  };
  for (Port& port : impl_->ports) {
    asio::co_spawn(port.acceptor.get_executor(), impl_->AcceptLoop(port), on_end);
  }
}

void Listener::Open() {
  impl_->groups.front()->Post([impl = impl_.get()] {
    impl->closed = false;
    for (Port& port : impl->ports) port.pause.cancel();
  });
}

void Listener::BeginShutdown() {
  if (impl_->stopped || !impl_->started) return;
  impl_->groups.front()->Post([impl = impl_.get()] {
    error_code ignored;
    for (Port& port : impl->ports) {
      port.acceptor.close(ignored);
      port.pause.cancel();
    }
    // Only now, so that a connection that was just taken is among them.
    for (const auto& group : impl->groups) {
      group->Post([group = group.get()] { group->Drain(); });
    }
  });
}

void Listener::AwaitShutdown(int64_t grace_us) {
  if (std::exchange(impl_->stopped, true) || !impl_->started) return;
  constexpr int64_t kRoundUs = 100'000;
  bool nobody = impl_->AwaitNobody(grace_us);
  while (!nobody) {
    for (const auto& group : impl_->groups) {
      group->Post([group = group.get()] { group->CloseAll("the node stops"); });
    }
    nobody = impl_->AwaitNobody(kRoundUs);
  }
  // What those threads still had to do for the groups was queued before this.
  for (const auto& group : impl_->groups) {
    std::promise<void> idle;
    group->Post([&idle] { idle.set_value(); });
    idle.get_future().wait();
    group->Close();
  }
}

void Listener::SetConnectionLimits(int64_t total, int64_t per_address) {
  const std::lock_guard lock(impl_->mutex);
  impl_->max_connections = total;
  impl_->max_connections_per_address = per_address;
}

int64_t Listener::connections() const {
  const std::lock_guard lock(impl_->mutex);
  return impl_->connections;
}

}  // namespace jangada::server::kafka
