#include "server/grpc/intake/raw_services.h"

#include "jangada/v1/admin.grpc.pb.h"
#include "jangada/v1/auth.grpc.pb.h"
#include "jangada/v1/cluster_config.grpc.pb.h"
#include "jangada/v1/group.grpc.pb.h"
#include "jangada/v1/log.grpc.pb.h"
#include "jangada/v1/maintenance.grpc.pb.h"
#include "jangada/v1/quota.grpc.pb.h"
#include "jangada/v1/recovery.grpc.pb.h"
#include "jangada/v1/security.grpc.pb.h"
#include "jangada/v1/status.grpc.pb.h"
#include "jangada/v1/transaction.grpc.pb.h"
#include "jangada/v1/trash.grpc.pb.h"
#include "server/grpc/groups/group_stream.h"
#include "server/grpc/intake/intake.h"
#include "server/grpc/log/consume_call.h"
#include "server/grpc/log/produce_stream.h"

namespace jangada::server::grpc_api {
namespace {

using grpc::ByteBuffer;
using grpc::CallbackServerContext;

// The unary calls of each service.
// clang-format off
#define JANGADA_LOG_CALLS(X) \
  X(InitProducer) X(Produce) X(Fetch) X(ListOffsets)
#define JANGADA_CONSUMER_GROUP_CALLS(X) \
  X(FindCoordinator) X(ListGroups) X(DescribeGroup) X(DeleteGroup) X(CommitOffsets) \
  X(FetchOffsets)
#define JANGADA_ADMIN_CALLS(X) \
  X(CreateTopic) X(DeleteTopic) X(ListTopics) X(DescribeTopics) X(AlterTopicConfigs) \
  X(CreatePartitions) X(DescribeCluster) X(DescribePartitions) X(TransferLeadership) \
  X(MovePartition) X(DeleteRecords) X(AddNode) X(RemoveNode) X(FinalizeUpgrade) \
  X(CompactTopic) X(GetLogLevel) X(SetLogLevel) X(DescribeConfig)
#define JANGADA_AUTH_CALLS(X) \
  X(Login) X(WhoAmI)
#define JANGADA_CLUSTER_CONFIG_CALLS(X) \
  X(ListClusterConfig) X(AlterClusterConfig)
#define JANGADA_CLUSTER_STATUS_CALLS(X) \
  X(GetStatus) X(GetNodeReport)
#define JANGADA_MAINTENANCE_CALLS(X) \
  X(SetDrained) X(CheckStop) X(DescribeReplicas) X(LimitCopyRate) X(Scrub) X(Erase)
#define JANGADA_QUOTAS_CALLS(X) \
  X(ListQuotas) X(AlterQuotas)
#define JANGADA_RECOVERY_CALLS(X) \
  X(Survey) X(ContinueAlone) X(AbortTransactions) X(CheckReplica) X(GiveUpLost) X(PlaceReplicas)
#define JANGADA_SECURITY_CALLS(X) \
  X(ListUsers) X(CreateUser) X(SetPassword) X(DeleteUser) X(ListAcls) X(CreateAcls) \
  X(DeleteAcls)
#define JANGADA_TRANSACTIONS_CALLS(X) \
  X(Init) X(CommitOffsets) X(End) X(List) X(Describe) X(Abort)
#define JANGADA_TRASH_CALLS(X) \
  X(ListTrash) X(UndeleteTopic) X(PurgeTopic) X(EraseTopic)
// clang-format on

/// `Service` with each of gRPC's templates `Methods` applied to it.
template <class Service, template <class> class... Methods>
struct With {
  using Type = Service;
};
template <class Service, template <class> class First, template <class> class... Rest>
struct With<Service, First, Rest...> : With<First<Service>, Rest...> {};

#define JANGADA_RAW_METHOD(Name) , Api::WithRawCallbackMethod_##Name
#define JANGADA_SERVE(Name)                                                                 \
  grpc::ServerUnaryReactor* Name(CallbackServerContext* context, const ByteBuffer* request, \
                                 ByteBuffer* response) override {                           \
    return ServeUnary(shared_, context, *request, response, typed_, &Typed::Name);          \
  }
// NOLINTBEGIN(bugprone-macro-parentheses): the arguments are names and lists of names
#define JANGADA_RAW_SERVICE(Name, CALLS)                                              \
  namespace of_##Name {                                                               \
    using Api = v1::Name;                                                             \
    template <class Base = Api::Service>                                              \
    class Unary : public With<Base CALLS(JANGADA_RAW_METHOD)>::Type {                 \
     public:                                                                          \
      using Typed = Api::CallbackService;                                             \
      using Bare = Api::Service;                                                      \
      Unary(ServiceContext& shared, Typed& typed) : shared_(shared), typed_(typed) {} \
      ServiceContext& shared() { return shared_; }                                    \
      CALLS(JANGADA_SERVE)                                                            \
                                                                                      \
     private:                                                                         \
      ServiceContext& shared_;                                                        \
      Typed& typed_;                                                                  \
    };                                                                                \
  }
// NOLINTEND(bugprone-macro-parentheses)

JANGADA_RAW_SERVICE(Log, JANGADA_LOG_CALLS)
JANGADA_RAW_SERVICE(ConsumerGroup, JANGADA_CONSUMER_GROUP_CALLS)
JANGADA_RAW_SERVICE(Admin, JANGADA_ADMIN_CALLS)
JANGADA_RAW_SERVICE(Auth, JANGADA_AUTH_CALLS)
JANGADA_RAW_SERVICE(ClusterConfig, JANGADA_CLUSTER_CONFIG_CALLS)
JANGADA_RAW_SERVICE(ClusterStatus, JANGADA_CLUSTER_STATUS_CALLS)
JANGADA_RAW_SERVICE(Maintenance, JANGADA_MAINTENANCE_CALLS)
JANGADA_RAW_SERVICE(Quotas, JANGADA_QUOTAS_CALLS)
JANGADA_RAW_SERVICE(Recovery, JANGADA_RECOVERY_CALLS)
JANGADA_RAW_SERVICE(Security, JANGADA_SECURITY_CALLS)
JANGADA_RAW_SERVICE(Transactions, JANGADA_TRANSACTIONS_CALLS)
JANGADA_RAW_SERVICE(Trash, JANGADA_TRASH_CALLS)

using Stream = grpc::ServerBidiReactor<ByteBuffer, ByteBuffer>;

class RawLog final
    : public of_Log::Unary<With<v1::Log::Service, v1::Log::WithRawCallbackMethod_ProduceStream,
                                v1::Log::WithRawCallbackMethod_Consume>::Type> {
 public:
  using Unary::Unary;

  Stream* ProduceStream(CallbackServerContext* context) override {
    BeginCall(shared(), *context, v1::ProduceStreamRequest::descriptor());
    return StartProduceStream(shared(), *context);
  }
  grpc::ServerWriteReactor<ByteBuffer>* Consume(CallbackServerContext* context,
                                                const ByteBuffer* wire) override {
    v1::ConsumeRequest request;
    BeginCall(shared(), *context, *wire, &request);
    return StartConsume(shared(), *context, request);
  }
};

class RawGroup final
    : public of_ConsumerGroup::Unary<
          v1::ConsumerGroup::WithRawCallbackMethod_Join<v1::ConsumerGroup::Service>> {
 public:
  using Unary::Unary;

  Stream* Join(CallbackServerContext* context) override {
    BeginCall(shared(), *context, v1::GroupMemberRequest::descriptor());
    return StartGroupStream(shared(), *context);
  }
};

/// Makes the first of `Raw` that serves `typed`.
template <class Raw, class... Others>
RawService MakeFirst(ServiceContext& shared, grpc::Service& typed) {
  if (auto* served = dynamic_cast<typename Raw::Typed*>(&typed)) {
    return {std::make_unique<Raw>(shared, *served), std::make_unique<typename Raw::Bare>()};
  }
  if constexpr (sizeof...(Others) > 0) return MakeFirst<Others...>(shared, typed);
  CHECK_MSG(false, "the service is not in raw_services.cc");
  return {};
}

}  // namespace

RawService MakeRawService(ServiceContext& shared, grpc::Service& typed) {
  return MakeFirst<RawLog, RawGroup, of_Admin::Unary<>, of_Auth::Unary<>, of_ClusterConfig::Unary<>,
                   of_ClusterStatus::Unary<>, of_Maintenance::Unary<>, of_Quotas::Unary<>,
                   of_Recovery::Unary<>, of_Security::Unary<>, of_Transactions::Unary<>,
                   of_Trash::Unary<>>(shared, typed);
}

}  // namespace jangada::server::grpc_api
