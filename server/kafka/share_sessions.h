// ShareSessions: which partitions each member of a share group fetches at this node (KIP-932). A
// session ends with the connection that used it last, and the records that its member holds are
// then released. Any thread.
#pragma once

#include <compare>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <vector>

#include "base/uuid.h"
#include "server/kafka/protocol/errors.h"
#include "server/quotas/user_shares.h"

namespace jangada::server::kafka {

struct SharePlace {
  Uuid topic_id;
  int32_t partition = 0;
  friend auto operator<=>(const SharePlace&, const SharePlace&) = default;
};

class ShareSessions {
 public:
  /// Users share it as user_shares.h says. A session counts once more for every 64 partitions.
  static constexpr size_t kMaxSessions = 10'000;

  struct Key {
    std::string group;
    std::string member;
    friend auto operator<=>(const Key&, const Key&) = default;
  };
  using Places = std::shared_ptr<const std::vector<SharePlace>>;  // ascending
  struct Step {
    Key key;
    int32_t epoch = 0;
    uint64_t connection = 0;
    std::string owner;
    std::vector<SharePlace> added = {};
    std::vector<SharePlace> forgotten = {};
  };
  struct Session {
    Code refusal = Code::kNone;
    Places places = {};
    size_t turn = 0;      // grows with each step
    size_t sessions = 0;  // of the node
  };

  /// Opens, continues or closes a session, by the step's epoch.
  Session Take(const Step& step);
  /// Ends the sessions of a connection, and answers them.
  std::map<Key, Places> CloseConnection(uint64_t connection);

 private:
  struct Entry {
    int32_t next_epoch = 0;
    uint64_t connection = 0;
    std::string owner;
    Places places;
    size_t turn = 0;
  };
  using Entries = std::map<Key, Entry>;

  static size_t WeightOf(const Entry& entry);
  Entry Remove(Entries::iterator place);

  std::mutex mutex_;  // guards the rest
  Entries entries_;
  std::map<uint64_t, std::set<Key>> by_connection_;
  quotas::UserShares weights_;
  size_t opened_ = 0;
};

}  // namespace jangada::server::kafka
