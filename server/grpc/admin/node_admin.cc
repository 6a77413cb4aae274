// The calls of the service Admin that concern the node that is asked and no other: its log level
// and the options that it runs with. Never forwarded.
#include "server/broker/config_admin.h"
#include "server/config/log_level.h"
#include "server/grpc/admin/admin_service.h"
#include "server/grpc/call/unary_call.h"

namespace jangada::server::grpc_api {

grpc::ServerUnaryReactor* AdminService::GetLogLevel(grpc::CallbackServerContext* context,
                                                    const v1::GetLogLevelRequest* request,
                                                    v1::GetLogLevelResponse* response) {
  auto* call = new UnaryCall(shared_, Method::kGetLogLevel, *context, kDefaultCallUs);
  if (!call->Admit(*context, *request, response)) return call;
  response->set_node_id(shared_.broker.self().value());
  response->set_level(LogLevel());
  call->Answer();
  return call;
}

grpc::ServerUnaryReactor* AdminService::SetLogLevel(grpc::CallbackServerContext* context,
                                                    const v1::SetLogLevelRequest* request,
                                                    v1::SetLogLevelResponse* response) {
  auto* call = new UnaryCall(shared_, Method::kSetLogLevel, *context, kDefaultCallUs);
  if (!call->Admit(*context, *request, response)) return call;
  response->set_node_id(shared_.broker.self().value());
  response->set_previous_level(LogLevel());
  call->AnswerWith(ChangeLogLevel(request->level()));
  return call;
}

grpc::ServerUnaryReactor* AdminService::DescribeConfig(grpc::CallbackServerContext* context,
                                                       const v1::DescribeConfigRequest* request,
                                                       v1::DescribeConfigResponse* response) {
  auto* call = new UnaryCall(shared_, Method::kDescribeConfig, *context, kDefaultCallUs);
  if (!call->Admit(*context, *request, response)) return call;
  response->set_node_id(shared_.broker.self().value());
  OptionValues dynamic;
  if (const ConfigAdmin* admin = shared_.options.config_admin) {
    for (const auto& [option, source] : admin->DynamicOptions()) dynamic[option.key] = option.value;
  }
  for (const NodeOption& option : shared_.options.config) {
    auto* to = response->add_options();
    to->set_key(option.key);
    to->set_value(dynamic.contains(option.key) ? dynamic.at(option.key) : option.value);
    to->set_default_value(option.default_value);
    to->set_unit(option.unit);
    to->set_help(option.help);
  }
  call->Answer();
  return call;
}

}  // namespace jangada::server::grpc_api
