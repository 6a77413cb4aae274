// DenialWatch: decides when refusals, by nodes or by the provider, stop being worth a retry. A new
// client is told at once, since its options are probably wrong. A client that nodes have accepted
// outlasts a short fault of either side. Pure.
#pragma once

#include <cstdint>
#include <optional>

#include "base/result.h"

namespace jangada::client {

class DenialWatch {
 public:
  /// A client that nodes have accepted is refused for so long before its calls fail.
  static constexpr int64_t kPatienceUs = 30'000'000;
  /// After a node's final refusal no token is fetched or sent for so long.
  static constexpr int64_t kRestUs = 5'000'000;

  void OnAccepted();
  /// `serial` names the token, and stays the same while the source returns the same text.
  void OnNodeRefusal(uint64_t serial, const Error& why, int64_t now_us);
  /// `error` is nullopt if the source has returned a token.
  void OnFetched(const std::optional<Error>& error, int64_t now_us);

  /// The node's sentence, while fresh tokens are taken to be useless.
  std::optional<Error> FinalNodeRefusal(int64_t now_us) const;
  /// Whether the source's last error is not going to pass.
  bool IsSourceErrorFinal(int64_t now_us) const;

 private:
  bool IsLasting(std::optional<int64_t> since_us, int64_t now_us) const;

  bool was_accepted_ = false;
  std::optional<int64_t> source_refuses_since_us_;
  // Since a node last accepted a token.
  uint64_t first_refused_serial_ = 0;
  bool has_fetched_again_ = false;
  std::optional<int64_t> nodes_refuse_since_us_;  // the tokens that came after the first one
  Error node_refusal_;
  int64_t final_until_us_ = 0;
};

}  // namespace jangada::client
