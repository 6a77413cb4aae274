// The device authorization grant (RFC 8628): a person approves this program in any browser, while
// the program asks the provider for the outcome. It blocks, and makes a StopSignal while it waits.
#pragma once

#include <string>

#include "base/oauth.h"

namespace jangada::client {

struct DeviceLogin {
  oauth::Endpoints endpoints;
  oauth::Client client;
  std::string scope;
  std::string audience;  // empty: none
  http::Settings settings;
};

/// Prints the instructions on stderr. kPermissionDenied: the provider or the person refuses.
/// kTimeout: the code has expired.
Result<oauth::TokenAnswer> RunDeviceFlow(const DeviceLogin& login);

}  // namespace jangada::client
