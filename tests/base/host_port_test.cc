// HostPort: what people type for an address is read as they mean it, or refused with what to write.
#include "base/host_port.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <utility>

namespace jangada {
namespace {

using ::testing::HasSubstr;

std::string Read(std::string_view text) {
  const auto read = ParseHostPort(text);
  return read.ok() ? read->host + " " + std::to_string(read->port) : read.error().message;
}

TEST(HostPort, NamesAndAddressesOfBothKindsAreRead) {
  for (const auto& [text, expected] : std::initializer_list<std::pair<const char*, const char*>>{
           {"localhost:1", "localhost 1"},
           {"log_1.Example-2.com.:65535", "log_1.Example-2.com. 65535"},
           {"10.0.0.255:7092", "10.0.0.255 7092"},
           {"127.1:7092", "127.1 7092"},
           {"[::1]:7092", "::1 7092"},
           {"::1:7092", "::1 7092"},
           {"[::]:7092", ":: 7092"},
           {"[fe80::1%eth0]:7092", "fe80::1%eth0 7092"},
           {"[::ffff:10.0.0.1]:7092", "::ffff:10.0.0.1 7092"}}) {
    EXPECT_EQ(Read(text), expected);
  }
}

TEST(HostPort, WhatIsNoneIsQuotedWithWhatToWrite) {
  for (const auto& [text, advice] : std::initializer_list<std::pair<const char*, const char*>>{
           {"", "write host:port"},
           {"localhost", "write host:port"},
           {":7092", "write host:port"},
           {"localhost:0", "port from 1 to 65535"},
           {"localhost:65536", "port from 1 to 65535"},
           {"localhost:7092/", "port from 1 to 65535"},
           {" localhost:7092", "remove the blanks"},
           {"localhost:7092\r", "remove the blanks"},
           {"PLAINTEXT://localhost:9092", "write host:port without PLAINTEXT://"},
           {"http://localhost:8092/", "write host:port without http://"},
           {"a:7092,b:7092", "write one host:port"},
           {"a:7092;b:7092", "write one host:port"},
           {"*:7092", "write 0.0.0.0:7092"},
           {"a b:7092", "write a host's name"},
           {"10.0.0.256:7092", "write a host's name"},
           {"10.0.0.0.1:7092", "write a host's name"},
           {"2001:db8::1", "write a host's name"},  // its last group is no port
           {"a:7092:7092", "write a host's name"},
           {"\u201clocalhost\u201d:7092", "write a host's name"},
           {"jos\xe9:7092", "write a host's name"}}) {
    const auto read = ParseHostPort(text);
    ASSERT_FALSE(read.ok()) << text;
    EXPECT_EQ(read.error().code, ErrorCode::kInvalidArgument);
    EXPECT_THAT(read.error().message,
                HasSubstr("'" + std::string(text) + "' is not the address of a node"));
    EXPECT_THAT(read.error().message, HasSubstr(advice));
  }
}

}  // namespace
}  // namespace jangada
