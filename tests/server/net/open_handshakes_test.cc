#include "server/net/open_handshakes.h"

#include <gtest/gtest.h>

namespace jangada::server {
namespace {

using std::chrono::seconds;
using Addresses = std::vector<std::string>;

TEST(OpenHandshakes, AnAddressIsNamedAsLongAsOneOfItsCertificatesCanBeJudged) {
  const OpenHandshakes::Clock::time_point start;
  OpenHandshakes handshakes;
  handshakes.Begin({"idle", 1}, seconds(10), start);
  handshakes.Begin({"closed", 1}, seconds(10), start + seconds(1));
  handshakes.Begin({"closed", 2}, seconds(10), start + seconds(1));
  handshakes.Begin({"admitted", 1}, seconds(10), start + seconds(2));
  handshakes.OnAdmitted({"admitted", 1});
  handshakes.OnClosed({"closed", 1}, start + seconds(2));
  handshakes.OnClosed({"closed", 2}, start + seconds(2));
  EXPECT_EQ(handshakes.Addresses(start + seconds(2)), (Addresses{"closed", "idle"}));
  EXPECT_EQ(handshakes.Addresses(start + seconds(10)), Addresses{"idle"});
  EXPECT_EQ(handshakes.Addresses(start + seconds(11)), Addresses{});
}

}  // namespace
}  // namespace jangada::server
