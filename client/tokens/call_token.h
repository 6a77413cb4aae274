// CallToken: which of the provider's tokens a call has shown to its node. A stream uses it to send
// each later token in-band (auth.proto). One thread at a time.
#pragma once

#include <cstdint>
#include <string>

#include "client/tokens/token_keeper.h"

namespace jangada::client {

class CallToken {
 public:
  /// A stream looks for a renewal at least so often.
  static constexpr int64_t kCheckEveryMs = 250;

  /// Of a call without a provider's token.
  CallToken() = default;
  /// `keeper` outlives the call.
  CallToken(const TokenKeeper& keeper, uint64_t serial)
      : keeper_(&keeper), first_serial_(serial), last_serial_(serial) {}

  bool is_of_provider() const { return keeper_ != nullptr; }
  /// Of the token in the call's metadata. A refusal is charged to this one: a later one may be
  /// good, and yet have ended the stream because it names other groups.
  uint64_t first_serial() const { return first_serial_; }

  bool HasRenewal() const { return is_of_provider() && IsRenewal(*keeper_->Newest()); }

  /// The token that the stream must send now; empty: none.
  std::string TakeRenewal() {
    if (!is_of_provider()) return "";
    const auto newest = keeper_->Newest();
    if (!IsRenewal(*newest)) return "";
    last_serial_ = newest->serial;
    return newest->text;
  }

 private:
  /// A file may hold a token of Auth.Login, which nodes do not take in-band.
  bool IsRenewal(const Bearer& token) const { return token.serial != last_serial_ && token.is_jwt; }

  const TokenKeeper* keeper_ = nullptr;
  uint64_t first_serial_ = 0;
  uint64_t last_serial_ = 0;
};

}  // namespace jangada::client
