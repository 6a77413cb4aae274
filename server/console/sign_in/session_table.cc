#include "server/console/sign_in/session_table.h"

#include <algorithm>
#include <utility>

#include "server/console/sign_in/random_text.h"

namespace jangada::server::console {
namespace {

/// A call must reach the node before its token expires.
constexpr int64_t kExpiryMarginUs = 1'000'000;

size_t BytesOf(const Tokens& tokens) { return tokens.bearer.size() + tokens.refresh_token.size(); }
size_t BytesOf(const ProviderSession& one) { return one.principal.size() + BytesOf(one.tokens); }

void SetTokens(ProviderSession& session, Tokens tokens, int64_t now_us) {
  const int64_t lifetime_us = tokens.lifetime_ms * 1000;
  session.refresh_at_us = now_us + lifetime_us / 4 * 3;
  session.usable_until_us = now_us + lifetime_us - std::min(kExpiryMarginUs, lifetime_us / 8);
  session.tokens = std::move(tokens);
}

}  // namespace

Result<std::string> SessionTable::Add(const std::string& principal, Tokens tokens, int64_t now_us) {
  size_t held = 0;
  auto oldest = entries_.end();
  for (auto entry = entries_.begin(); entry != entries_.end();) {
    if (now_us - entry->second.used_us >= limits_.idle_us) {
      entry = Erase(entry);
      continue;
    }
    if (entry->second.principal == principal &&
        (held++ == 0 || entry->second.used_us < oldest->second.used_us)) {
      oldest = entry;
    }
    ++entry;
  }
  if (held >= limits_.per_principal) Erase(oldest);
  ProviderSession session{.principal = principal, .used_us = now_us};
  SetTokens(session, std::move(tokens), now_us);
  if (entries_.size() >= limits_.sessions || bytes_ + BytesOf(session) > limits_.bytes) {
    return Error{ErrorCode::kThrottled,
                 "This node has no room for another session; open the console of another node."};
  }
  bytes_ += BytesOf(session);
  std::string id = RandomText();
  entries_.emplace(Sha256Text(id), std::move(session));
  return id;
}

ProviderSession* SessionTable::Find(const std::string& id, int64_t now_us) {
  const auto entry = entries_.find(Sha256Text(id));
  if (entry == entries_.end()) return nullptr;
  if (now_us - entry->second.used_us >= limits_.idle_us) {
    Erase(entry);
    return nullptr;
  }
  entry->second.used_us = now_us;
  return &entry->second;
}

bool SessionTable::Renew(ProviderSession& session, Tokens tokens, int64_t now_us) {
  const size_t bytes = bytes_ - BytesOf(session.tokens) + BytesOf(tokens);
  if (bytes > limits_.bytes) return false;
  bytes_ = bytes;
  SetTokens(session, std::move(tokens), now_us);
  return true;
}

std::optional<ProviderSession> SessionTable::Take(const std::string& id) {
  const auto entry = entries_.find(Sha256Text(id));
  if (entry == entries_.end()) return std::nullopt;
  ProviderSession session = entry->second;
  Erase(entry);
  return session;
}

SessionTable::Entries::iterator SessionTable::Erase(Entries::iterator entry) {
  bytes_ -= BytesOf(entry->second);
  return entries_.erase(entry);
}

}  // namespace jangada::server::console
