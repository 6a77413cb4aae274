// AccessFixture: the dispatcher with users and ACLs, in front of a broker that has one topic "t"
// and one group "g" and answers at once.
#pragma once

#include <gtest/gtest.h>

#include "server/kafka/handlers/handlers.h"
#include "tests/fuzz/instant_security.h"
#include "tests/fuzz/kafka_desk.h"
#include "tests/server/kafka/kafka_frames.h"

namespace jangada::server::kafka {

class AccessFixture : public ::testing::Test {
 protected:
  template <class Request>
  Reply Send(const Request& request, int16_t version) {
    return desk_.Ask(Bytes(testing::EncodeRequest(request, version).substr(4)));
  }
  template <class Request>
  typename Request::Response Ask(const Request& request, int16_t version) {
    return testing::DecodeResponse<Request>(testing::Join(Send(request, version).frame), version);
  }

  fuzz::InstantSecurity security_;
  fuzz::KafkaDesk desk_{security_.get()};
};

}  // namespace jangada::server::kafka
