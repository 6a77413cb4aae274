#include "client/cli/recover/recover_survey.h"

#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>

#include <atomic>
#include <memory>
#include <string>

#include "jangada/client.h"
#include "jangada/v1/recovery.grpc.pb.h"

namespace jangada::client {
namespace {

/// Its first call fails as one does that comes before gRPC has connected again.
class StartingNode : public v1::Recovery::Service {
 public:
  grpc::Status Survey(grpc::ServerContext* /*context*/, const v1::SurveyRequest* /*request*/,
                      v1::SurveyResponse* response) override {
    if (!was_asked_.exchange(true)) return {grpc::StatusCode::UNAVAILABLE, "Connection refused"};
    response->set_node_id(3);
    return grpc::Status::OK;
  }

 private:
  std::atomic<bool> was_asked_ = false;
};

TEST(SurveyorTest, ANodeThatHasJustStartedIsNotTakenForOneThatHangs) {
  StartingNode node;
  int port = 0;
  grpc::ServerBuilder builder;
  builder.AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(), &port);
  const std::unique_ptr<grpc::Server> server = builder.RegisterService(&node).BuildAndStart();
  ClientOptions options;
  options.bootstrap = {"127.0.0.1:" + std::to_string(port)};
  const std::unique_ptr<Client> client = *Client::Make(options);
  RecoveryCalls calls(*client);

  const auto surveys = Surveyor(calls).Survey(options.bootstrap);

  ASSERT_TRUE(surveys.ok()) << surveys.error();
  ASSERT_EQ(surveys->size(), 1U);
  EXPECT_EQ(surveys->front().node_id(), 3);
}

}  // namespace
}  // namespace jangada::client
