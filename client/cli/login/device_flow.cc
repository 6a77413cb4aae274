#include "client/cli/login/device_flow.h"

#include <algorithm>
#include <iostream>
#include <nlohmann/json.hpp>
#include <optional>
#include <utility>

#include "base/cut_text.h"
#include "base/printable.h"
#include "client/cli/login/pkce.h"
#include "client/cli/output/output.h"
#include "client/cli/parser/values.h"
#include "client/cli/stop_signal.h"

namespace jangada::client {
namespace {

constexpr int64_t kUsualPollUs = 5'000'000;  // and the step of slow_down: section 3.5
constexpr int64_t kUsualCodeLifetimeUs = 600'000'000;

struct DeviceCode {
  std::string code;
  std::string instructions;
  int64_t interval_us = 0;
  int64_t expires_us = 0;
};

std::string AnswerText(const nlohmann::json& answer, const char* name) {
  const auto found = answer.find(name);
  return found != answer.end() && found->is_string() ? found->get<std::string>() : "";
}

std::string ShownText(const nlohmann::json& answer, const char* name) {
  constexpr size_t kMaxShownBytes = 2000;
  return Printable(CutText(AnswerText(answer, name), kMaxShownBytes));
}

/// From a second to a day. Some providers send the number as a string.
int64_t AnswerUs(const nlohmann::json& answer, const char* name, int64_t usual_us) {
  constexpr double kDaySeconds = 86'400;
  const auto found = answer.find(name);
  if (found == answer.end()) return usual_us;
  const std::optional<double> seconds =
      found->is_number() ? found->get<double>() : ParseNumber(AnswerText(answer, name));
  if (!seconds) return usual_us;
  return static_cast<int64_t>(std::min(kDaySeconds, std::max(1.0, *seconds)) * 1'000'000);
}

std::string InstructionsIn(const nlohmann::json& answer) {
  const std::string code = ShownText(answer, "user_code");
  if (code.empty()) return "";
  if (const std::string url = ShownText(answer, "verification_uri_complete"); !url.empty()) {
    return "To log in, open\n  " + url + "\nand check that it shows the code " + code + "\n";
  }
  std::string url = ShownText(answer, "verification_uri");
  if (url.empty()) url = ShownText(answer, "verification_url");  // Google's name for it
  return url.empty() ? "" : "To log in, open\n  " + url + "\nand enter the code " + code + "\n";
}

std::string HintAtSecret(const DeviceLogin& login) {
  return login.client.secret.empty() ? "; if it has a secret, give --oidc-client-secret-file" : "";
}

/// A provider that does not know PKCE here ignores its parameters (RFC 6749, section 3.1).
Result<DeviceCode> RequestDeviceCode(const DeviceLogin& login, const std::string& verifier) {
  http::Form form = {{"scope", login.scope},
                     {"code_challenge", UrlSafeDigest(verifier)},
                     {"code_challenge_method", "S256"}};
  if (!login.audience.empty()) form.emplace_back("audience", login.audience);
  // Google looks for the id only in the form.
  if (!login.client.secret.empty()) form.emplace_back("client_id", login.client.id);
  TRY_ASSIGN(const http::Reply reply,
             oauth::Post(login.endpoints.device_authorization, login.client, form, login.settings));
  const auto answer = nlohmann::json::parse(reply.body, nullptr, /*allow_exceptions=*/false);
  if (const std::string error = ShownText(answer, "error"); !error.empty()) {
    const std::string description = ShownText(answer, "error_description");
    return Error{ErrorCode::kPermissionDenied,
                 "the identity provider answers " + error +
                     (description.empty() ? "" : " (" + description + ")") + "; '" +
                     login.client.id + "' must be a client that may use the device flow" +
                     HintAtSecret(login)};
  }
  DeviceCode device{.code = AnswerText(answer, "device_code"),
                    .instructions = InstructionsIn(answer),
                    .interval_us = AnswerUs(answer, "interval", kUsualPollUs),
                    .expires_us = NowUs() + AnswerUs(answer, "expires_in", kUsualCodeLifetimeUs)};
  if (!device.code.empty() && !device.instructions.empty()) return device;
  return Error{ErrorCode::kUnavailable, "the identity provider answers with HTTP status " +
                                            std::to_string(reply.status) +
                                            " and without a device code; try again"};
}

}  // namespace

Result<oauth::TokenAnswer> RunDeviceFlow(const DeviceLogin& login) {
  const std::string verifier = NewCodeVerifier();
  TRY_ASSIGN(DeviceCode device, RequestDeviceCode(login, verifier));
  const http::Form grant = {{"grant_type", "urn:ietf:params:oauth:grant-type:device_code"},
                            {"device_code", device.code},
                            {"code_verifier", verifier}};
  std::string instructions = device.instructions;
  std::string trouble;
  for (;;) {
    {
      // Only here, so that a signal ends the process at once while a request hangs.
      const StopSignal stop;
      std::cerr << std::exchange(instructions, "");
      stop.WaitFor(std::min(device.interval_us, device.expires_us - NowUs()));
    }
    if (StopSignal::caught() != 0) {
      return Error{ErrorCode::kShuttingDown, "the login was interrupted; nothing was stored"};
    }
    if (NowUs() >= device.expires_us) break;
    auto answer = oauth::RequestToken(login.endpoints.token, login.client, grant, login.settings);
    trouble = answer.ok() ? "" : " (" + answer.error().message + ")";
    if (!answer.ok() && answer.error().code == ErrorCode::kUnavailable) {
      device.interval_us *= 2;
    } else if (!answer.ok() || !answer->access_token.empty()) {
      return answer;
    } else if (answer->error == "slow_down") {
      device.interval_us += kUsualPollUs;
    } else if (answer->error == "expired_token") {
      break;
    } else if (answer->error != "authorization_pending") {
      const bool blames_client =
          answer->error == "invalid_client" || answer->error == "invalid_request";
      return Error{ErrorCode::kPermissionDenied, "the login was refused: " + answer->refusal +
                                                     (blames_client ? HintAtSecret(login) : "")};
    }
  }
  return Error{ErrorCode::kTimeout, "the code has expired before the login was approved" + trouble +
                                        "; run `jangada login` again"};
}

}  // namespace jangada::client
