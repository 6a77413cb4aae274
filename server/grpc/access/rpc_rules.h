// The one table of what each RPC needs, what its answer hides, and whether it is audited. Where
// Kafka has a like request the rule is Kafka's. An RPC without a rule is refused. Any thread.
#pragma once

#include <string_view>
#include <vector>

#include "server/grpc/access/field_path.h"
#include "server/security/acl.h"

namespace jangada::server::grpc_api {

/// One right that a request needs.
struct Need {
  enum class On {
    kCluster,
    kNamed,           // each resource that `field` names
    kNamedOrCluster,  // the same, unless the operation is allowed on the cluster
    kAnyTopic,        // at least one topic, unless idempotent-write is allowed on the cluster
    kEveryTopic,      // for answers whose sentences may name any topic, live or deleted
  };
  On on = On::kCluster;
  security::Operation operation = security::Operation::kAll;
  security::ResourceType type = security::ResourceType::kTopic;
  FieldPath field = {};
  FieldPath only_with = {};  // the need applies only if this field is set
};

/// A list in a response whose elements name a resource that the caller may not describe.
struct Filter {
  enum class How {
    kDrop,
    kDropUnlessCluster,  // a caller that may describe the cluster sees all
    kMaskTopic,          // the element stays, and its `topic` becomes "TOPIC"
    kClearConfigs,       // the element stays, with its `configs` only for describe-configs
    kClearId,            // the element stays, without its `transactional_id`
  };
  How how = How::kDrop;
  security::ResourceType type = security::ResourceType::kTopic;
  FieldPath field = {};
};

struct RpcRule {
  struct Audited {
    std::string_view resource_type = {};  // empty: only refusals are audited
    FieldPath field = {};
    bool routine = false;  // see AuditEvent
  };

  std::string_view rpc;     // "Admin.CreateTopic"
  std::vector<Need> needs;  // all of them; none: every client that the node lets in
  std::vector<Filter> filters = {};
  Audited audit = {};
  bool before_login = false;  // the caller needs no name

  std::string_view method() const { return rpc.substr(rpc.find('.') + 1); }
};

/// By the type of the request, which no two RPCs share. nullptr: there is no rule.
const RpcRule* RuleOf(const google::protobuf::Descriptor* request);

}  // namespace jangada::server::grpc_api
