// EndOrder: keeps a late EndTxn from ending its producer's next transaction (KAFKA-17754). Before
// transactions v2 a producer's requests look the same in all its transactions, so only the
// connection tells them apart. It is a leader's own memory. Pure; times are monotonic.
//
// A client that gives up on an EndTxn leaves that connection, and begins no other transaction until
// a repetition has succeeded over another one. So a late request comes over a connection that was
// already open when the id's last EndTxn came, and did not bring that one. Such a connection is
// refused, also where a client with a pool still uses it: nothing shows the difference. The order
// in which connections were opened would not do, for a pool may repeat a request over an older one.
//
// A new leader does not know the last EndTxn. But a client sends one only to a node that it takes
// for its coordinator, so only connections from this node's last term as leader are in doubt. Some
// clients never repeat an EndTxn (kafkajs), so as few as possible are refused.
#pragma once

#include <cstdint>
#include <functional>
#include <limits>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "server/transactions/requests.h"

namespace jangada::server::transactions {

class EndOrder {
 public:
  /// `led_until_us`: when this node last stopped leading the ids' partition; 0: it never led it.
  explicit EndOrder(int64_t led_until_us = 0) : unknown_{.at_us = led_until_us} {}

  [[nodiscard]] bool MayBeLate(std::string_view id, const ClientConnection& connection) const {
    const auto found = last_ends_.find(id);
    const LastEnd& last = found == last_ends_.end() ? unknown_ : found->second;
    return connection != last.connection && connection.opened_us < last.at_us;
  }

  /// REQUIRES: it is not late, and is proposed before any other request is judged.
  void OnEnd(const std::string& id, const ClientConnection& connection, int64_t now_us) {
    last_ends_[id] = {.at_us = now_us, .connection = connection};
  }

  /// A client awaits the answer to an addition before it ends the transaction. So if this leader
  /// has seen no EndTxn of the id, one that follows on this connection is no late one.
  void OnAdd(const std::string& id, const ClientConnection& connection) {
    last_ends_.try_emplace(id, LastEnd{.at_us = unknown_.at_us, .connection = connection});
  }

  /// The id has an identity that no producer has used yet, so all earlier requests are fenced.
  void OnNewIdentity(const std::string& id) {
    last_ends_[id] = {.at_us = std::numeric_limits<int64_t>::min()};
  }

  /// The id has expired. So there are no more entries than the TransactionTable has ids.
  void Forget(std::string_view id) {
    if (const auto found = last_ends_.find(id); found != last_ends_.end()) last_ends_.erase(found);
  }

 private:
  struct LastEnd {
    int64_t at_us = 0;
    std::optional<ClientConnection> connection = {};
  };

  LastEnd unknown_;
  std::map<std::string, LastEnd, std::less<>> last_ends_;
};

}  // namespace jangada::server::transactions
