// DeleteGroups, key 42, v0 to v3, at the coordinator of each group: the group goes with its
// offsets. Refused while it has members.
#include <memory>

#include "base/latch.h"
#include "server/kafka/handlers/group_codes.h"
#include "server/kafka/handlers/handlers.h"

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
  for (size_t i = 0; i < names.size(); ++i) {
    DeleteGroupsResponse::Result* result = &work->response.results[i];
    result->group_id = names[i];
    work->call.broker().groups().DeleteGroup(names[i], [work, left, result](GroupError error) {
      result->error_code = CodeOf(error);
      left->Done();
    });
  }
  left->Done();
}

}  // namespace jangada::server::kafka
