#include "server/kafka/net/session_group.h"

#include <chrono>
#include <utility>

#include "base/log.h"
#include "base/troubles.h"
#include "server/net/connection_table.h"

namespace jangada::server::kafka {
namespace {

constexpr uint64_t kLogLinesPerSecond = 10;
/// No produce takes so long whose fate can be known: it ends, or its time does.
constexpr int64_t kLongWaitUs = 35'000'000;

constexpr troubles::Trouble kUnanswered = {.kind = "requests_stuck",
                                           .what = "left produce requests without an answer",
                                           .impact = "their clients wait",
                                           .next = "read its log"};

}  // namespace

SessionGroup::SessionGroup(const Context& context, std::function<void(const std::string&)> on_ended)
    : context_(context),
      on_ended_(std::move(on_ended)),
      mailbox_(std::make_shared<Mailbox>(context.shard)),
      sweep_(context.shard.io()),
      long_waits_(kLongWaitUs),
      refusals_(1'000'000, kLogLinesPerSecond) {}

void SessionGroup::Add(boost::asio::ip::tcp::socket socket, std::string address,
                       std::shared_ptr<MemoryBudget> request_bytes,
                       std::shared_ptr<const ListenerPolicy> listener) {
  auto session = std::make_shared<Session>(std::move(socket), std::move(address),
                                           std::move(request_bytes), std::move(listener), *this);
  sessions_[session.get()] = session;
  session->Start();
  ArmSweep();
}

void SessionGroup::Drain() {
  const auto sessions = sessions_;
  for (const auto& [key, session] : sessions) session->Drain();
}

void SessionGroup::CloseAll(const std::string& why) {
  sweep_.cancel();
  const auto sessions = sessions_;
  for (const auto& [key, session] : sessions) session->Close(why);
}

void SessionGroup::Prove(int fd) const {
  ConnectionTable* const table = options().connections;
  const std::optional<FarEnd> end = table == nullptr ? std::nullopt : FarEndOf(fd);
  if (end) table->Prove(ConnectionTable::Port::kKafka, *end);
}

void SessionGroup::OnEnded(Session& session) {
  const auto ended = sessions_.extract(&session);
  if (sessions_.empty()) {
    sweep_.cancel();
    NoteProduceWaits();
  }
  on_ended_(session.address());
}

/// Armed only while there are connections: it must not keep a stopped listener's shard busy.
void SessionGroup::ArmSweep() {
  if (sweep_armed_ || sessions_.empty()) return;
  sweep_armed_ = true;
  sweep_.expires_after(std::chrono::seconds(1));
  sweep_.async_wait([this, mailbox = mailbox_](const boost::system::error_code& error) {
    if (mailbox->closed()) return;
    sweep_armed_ = false;
    if (!error) {
      for (const auto& [key, session] : sessions_) session->Sweep(NowUs());
      handshakes_.Advance(NowUs());
      NoteProduceWaits();
    }
    ArmSweep();
  });
}

void SessionGroup::NoteProduceWaits() {
  const int64_t now_us = NowUs();
  std::optional<int64_t> oldest_us;
  const Session* its_session = nullptr;
  for (const auto& [key, session] : sessions_) {
    const std::optional<int64_t> since_us = session->OldestProduceUs();
    if (!since_us || (oldest_us && *oldest_us <= *since_us)) continue;
    oldest_us = since_us;
    its_session = session.get();
  }
  const int64_t waited_us = oldest_us ? now_us - *oldest_us : 0;
  if (options().produce_waits) options().produce_waits->Note(this, waited_us);
  if (waited_us < kLongWaitUs) return;
  if (long_waits_.Note("", now_us) == 0) return;
  troubles::Note(kUnanswered);
  log::Warn("a produce request has had no answer for long address={} waits_ms={}",
            its_session->address(), waited_us / 1000);
}

/// A hundred clients that send garbage must not fill the disk with lines.
void SessionGroup::LogRefused(const std::string& address, const std::string& why) {
  if (refusals_.Note("", NowUs()) == 0) return;
  log::Info("refused kafka connection address={} reason=\"{}\"", address, why);
}

}  // namespace jangada::server::kafka
