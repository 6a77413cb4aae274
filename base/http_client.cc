#include "base/http_client.h"

#include <curl/curl.h>

#include <array>

#include "base/curl.h"
#include "base/cut_text.h"
#include "base/invalid.h"
#include "base/loopback.h"
#include "base/printable.h"

namespace jangada::http {
namespace {

constexpr int kStopPollMs = 100;
constexpr size_t kMaxQuotedBytes = 300;
constexpr const char* kTrustAdvice = "; give its authority as oidc.ca_file or --oidc-ca";

std::string Quoted(const std::string& url) { return Printable(CutText(url, kMaxQuotedBytes)); }

bool IsLoopbackUrl(const std::string& url) {
  return IsLoopbackHost(ParseUrl(url).value_or(Url()).host);
}

size_t Receive(char* bytes, size_t /*one*/, size_t count, void* into) {
  std::string& body = *static_cast<std::string*>(into);
  if (body.size() + count > kMaxReplyBytes) return 0;
  body.append(bytes, count);
  return count;
}

/// libcurl copies every string.
void Configure(CURL* easy, const Request& request, const Settings& settings) {
  curl_easy_setopt(easy, CURLOPT_URL, request.url.c_str());
  curl::SetCommonOptions(easy, settings.ca_file);
  curl_easy_setopt(easy, CURLOPT_TIMEOUT_MS, settings.timeout_ms);
  if (IsLoopbackUrl(request.url)) curl_easy_setopt(easy, CURLOPT_NOPROXY, "*");
  if (!request.user.empty()) {
    curl_easy_setopt(easy, CURLOPT_USERNAME, request.user.c_str());
    curl_easy_setopt(easy, CURLOPT_PASSWORD, request.password.c_str());
  } else if (!settings.bearer_token.empty()) {
    curl_easy_setopt(easy, CURLOPT_HTTPAUTH, CURLAUTH_BEARER);
    curl_easy_setopt(easy, CURLOPT_XOAUTH2_BEARER, settings.bearer_token.c_str());
  }
  if (request.form) curl_easy_setopt(easy, CURLOPT_COPYPOSTFIELDS, Encode(*request.form).c_str());
}

CURLcode Perform(CURL* easy, const std::atomic<bool>* stop) {
  const curl::Multi multi(curl_multi_init());
  if (!multi || curl_multi_add_handle(multi.get(), easy) != CURLM_OK) return CURLE_FAILED_INIT;
  CURLcode outcome = CURLE_ABORTED_BY_CALLBACK;
  int count = 0;
  while ((stop == nullptr || !*stop) && curl_multi_perform(multi.get(), &count) == CURLM_OK) {
    if (const CURLMsg* ended = curl_multi_info_read(multi.get(), &count)) {
      outcome = ended->data.result;
      break;
    }
    curl_multi_poll(multi.get(), nullptr, 0, kStopPollMs, nullptr);
  }
  curl_multi_remove_handle(multi.get(), easy);
  return outcome;
}

}  // namespace

Status CheckUrl(const std::string& url) {
  const Url parsed = ParseUrl(url).value_or(Url());
  if (parsed.has_credentials) return Invalid("a URL must not hold a user or a password");
  if (parsed.scheme == "https" || (parsed.scheme == "http" && IsLoopbackHost(parsed.host)))
    return {};
  return Invalid("'" + Quoted(url) + "' is not an https:// URL; http:// is only for loopback");
}

Result<Reply> Send(const Request& request, const Settings& settings) {
  TRY(CheckUrl(request.url));
  Reply reply;
  std::array<char, CURL_ERROR_SIZE> why{};
  const curl::Easy easy(curl_easy_init());
  if (!easy) return Error{ErrorCode::kUnavailable, "libcurl cannot make a request"};
  Configure(easy.get(), request, settings);
  curl_easy_setopt(easy.get(), CURLOPT_ERRORBUFFER, why.data());
  curl_easy_setopt(easy.get(), CURLOPT_WRITEFUNCTION, Receive);
  curl_easy_setopt(easy.get(), CURLOPT_WRITEDATA, &reply.body);
  const CURLcode outcome = Perform(easy.get(), settings.stop);
  if (outcome == CURLE_WRITE_ERROR) {
    return Error{ErrorCode::kUnavailable, Quoted(request.url) + " answers with more than 1 MiB"};
  }
  if (outcome != CURLE_OK) {
    return Error{ErrorCode::kUnavailable,
                 Quoted(request.url) + " cannot be reached (" + curl::CauseOf(outcome, why.data()) +
                     ")" + (outcome == CURLE_PEER_FAILED_VERIFICATION ? kTrustAdvice : "")};
  }
  int64_t status = 0;
  curl_easy_getinfo(easy.get(), CURLINFO_RESPONSE_CODE, &status);
  reply.status = static_cast<int>(status);
  return reply;
}

}  // namespace jangada::http
