// How a node opens every gRPC channel: to its peers, and to client ports. Any thread.
#pragma once

#include <grpcpp/grpcpp.h>

#include <memory>
#include <string>

#include "base/hosts_file.h"

namespace jangada::server {

inline std::shared_ptr<grpc::Channel> OpenChannel(
    const std::string& address, const std::shared_ptr<grpc::ChannelCredentials>& credentials,
    grpc::ChannelArguments arguments) {
  arguments.SetInt(GRPC_ARG_DNS_ARES_QUERY_TIMEOUT_MS, LookupTimeoutMs(address));
  arguments.SetInt(GRPC_ARG_DNS_MIN_TIME_BETWEEN_RESOLUTIONS_MS, kLookupAgainMs);
  return grpc::CreateCustomChannel(address, credentials, arguments);
}

}  // namespace jangada::server
