// ListGroups, key 16, v0 to v5: the groups that this node coordinates; clients ask every node. The
// filters (states from version 4, types from version 5) are compared without regard to case.
#include <algorithm>
#include <set>
#include <utility>

#include "base/text.h"
#include "server/groups/consumer_protocol.h"
#include "server/kafka/handlers/group_codes.h"
#include "server/kafka/handlers/handlers.h"
#include "server/kafka/handlers/share_groups.h"

namespace jangada::server::kafka {
namespace {

/// The words that a client wants; none: all.
class Filter {
 public:
  explicit Filter(const std::vector<std::string>& words) {
    for (const std::string& word : words) words_.insert(LowerCase(word));
  }
  bool Passes(const std::string& word) const {
    return words_.empty() || words_.contains(LowerCase(word));
  }

 private:
  std::set<std::string> words_;
};

}  // namespace

void HandleListGroups(Call<ListGroupsRequest> call) {
  struct Lists {
    GroupList groups;
    QueueSurvey queues;
  };
  const auto answer = [](Call<ListGroupsRequest>& asked, Lists lists) {
    GroupList& list = lists.groups;
    ListGroupsResponse response{.error_code = CodeOf(list.error), .groups = {}};
    const Filter states(asked.request.states_filter);
    const Filter types(asked.request.types_filter);
    for (ListedGroup& group : list.groups) {
      const char* type = group.type == GroupType::kClassic ? "classic" : "consumer";
      if (!states.Passes(NameOf(group.state)) || !types.Passes(type)) continue;
      response.groups.push_back(
          {.group_id = std::move(group.id),
           .protocol_type = groups::ShownProtocolType(group.type, group.protocol_type),
           .group_state = NameOf(group.state),
           .group_type = type});
    }
    for (const auto& [queue, members] : lists.queues.member_counts) {
      const char* state = ShareGroupState(static_cast<size_t>(members));
      if (!states.Passes(state) || !types.Passes("share")) continue;
      response.groups.push_back({.group_id = queue,
                                 .protocol_type = "share",
                                 .group_state = state,
                                 .group_type = "share"});
    }
    asked.Answer(response);
  };
  Broker& broker = call.broker();
  broker.queues().SurveyHere({}, [&broker, done = ContinueWith<Lists>(std::move(call), answer)](
                                     QueueSurvey queues) mutable {
    broker.groups().List(
        [queues = std::move(queues), done = std::move(done)](GroupList list) mutable {
          done({std::move(list), std::move(queues)});
        });
  });
}

}  // namespace jangada::server::kafka
