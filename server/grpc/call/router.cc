#include "server/grpc/call/router.h"

#include "base/check.h"

namespace jangada::server::grpc_api {

void Router::AddUntyped(UnaryHandler handler) {
  const RpcRule& rule = RuleOf(handler.request->GetDescriptor());
  CHECK_MSG(rule.method->output_type() == handler.response->GetDescriptor(), rule.Path());
  Add(rule, [handler = std::move(handler)](ServiceContext& shared,
                                           const grpc::CallbackServerContext& context) {
    return new UnaryCall(shared, context, handler);
  });
}

void Router::Add(const RpcRule& rule, Start start) {
  const bool is_first = by_path_.emplace(rule.Path(), std::move(start)).second;
  CHECK_MSG(is_first, rule.Path());
}

grpc::ServerGenericBidiReactor* Router::Serve(const grpc::GenericCallbackServerContext& context,
                                              bool is_narrow) const {
  const auto narrow = is_narrow ? narrow_by_path_.find(context.method()) : narrow_by_path_.end();
  if (narrow != narrow_by_path_.end()) return narrow->second(shared_, context);
  const auto found = by_path_.find(context.method());
  return found == by_path_.end() ? nullptr : found->second(shared_, context);
}

}  // namespace jangada::server::grpc_api
