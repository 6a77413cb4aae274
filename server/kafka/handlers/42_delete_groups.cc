// DeleteGroups, key 42, v0 to v3, at the coordinator of each group: the group goes with its
// offsets. Refused while it has members. The settings of a share group stay.
#include <memory>
#include <set>

#include "base/latch.h"
#include "server/kafka/handlers/group_codes.h"
#include "server/kafka/handlers/handlers.h"
#include "server/kafka/handlers/share_groups.h"

namespace jangada::server::kafka {
namespace {

struct DeleteGroupsWork {
  explicit DeleteGroupsWork(Call<DeleteGroupsRequest> its_call) : call(std::move(its_call)) {}
  Call<DeleteGroupsRequest> call;
  DeleteGroupsResponse response;
};

}  // namespace

void HandleDeleteGroups(Call<DeleteGroupsRequest> call) {
  const auto work = std::make_shared<DeleteGroupsWork>(std::move(call));
  const std::vector<std::string>& names = work->call.request.groups_names;
  work->response.results.resize(names.size());
  const auto left = std::make_shared<Latch>(static_cast<int>(names.size()) + 1, AnswerOf(work));
  std::set<std::string> queues;  // each is deleted once
  for (size_t i = 0; i < names.size(); ++i) {
    DeleteGroupsResponse::Result* result = &work->response.results[i];
    result->group_id = names[i];
    if (IsQueue(*work->call.broker().metadata(), names[i]) && queues.insert(names[i]).second) {
      work->call.broker().queues().Change({.kind = QueueChange::Kind::kDelete, .name = names[i]},
                                          [work, left, result](const Status& deleted) {
                                            if (!deleted.ok())
                                              result->error_code =
                                                  ShareGroupCodeOf(deleted.error().code);
                                            left->Done();
                                          });
      continue;
    }
    work->call.broker().groups().DeleteGroup(names[i], [work, left, result](GroupError error) {
      result->error_code = CodeOf(error);
      left->Done();
    });
  }
  left->Done();
}

}  // namespace jangada::server::kafka
