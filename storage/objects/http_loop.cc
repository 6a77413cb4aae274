#include "storage/objects/http_loop.h"

#include <curl/curl.h>
#include <pthread.h>

#include <algorithm>
#include <array>
#include <csignal>
#include <mutex>
#include <thread>
#include <utility>

#include "base/check.h"
#include "base/clock.h"
#include "base/curl.h"
#include "storage/objects/s3_address.h"

namespace jangada::storage {
namespace {

constexpr int64_t kLongestPollMs = 60'000;
constexpr int64_t kIdleConnections = 32;
constexpr int64_t kStallBytesPerSecond = 1 << 10;
constexpr int64_t kTransferBufferBytes = 256 << 10;  // fewer system calls than libcurl's 16 KiB
constexpr int64_t kAuthoritiesCacheSeconds = 60;     // a replaced ca_file counts after this
/// From this size on, a round trip is worth learning of a refusal before the body is sent.
constexpr int64_t kExpectContinueBytes = 1 << 20;

/// One request under way. libcurl holds pointers into it.
struct Transfer {
  HttpRequest request;
  Callback<HttpReply> done;
  HttpReply reply;
  size_t part = 0;  // with `offset`, the next byte of the request's body
  size_t offset = 0;
  std::array<char, CURL_ERROR_SIZE> error_text{};
  std::unique_ptr<curl_slist, curl::Free<curl_slist_free_all>> headers;
  curl::Easy easy{curl_easy_init()};
};

size_t GiveBody(char* into, size_t /*one*/, size_t room, void* context) {
  Transfer& transfer = *static_cast<Transfer*>(context);
  size_t given = 0;
  while (given < room && transfer.part < transfer.request.body.size()) {
    const std::string_view part = transfer.request.body[transfer.part].view();
    const size_t count = part.copy(into + given, room - given, transfer.offset);
    given += count;
    transfer.offset += count;
    if (transfer.offset < part.size()) break;
    ++transfer.part;
    transfer.offset = 0;
  }
  return given;
}

/// libcurl sends the body again when it finds a reused connection closed.
int RewindBody(void* context, curl_off_t offset, int origin) {
  if (offset != 0 || origin != SEEK_SET) return CURL_SEEKFUNC_CANTSEEK;
  Transfer& transfer = *static_cast<Transfer*>(context);
  transfer.part = transfer.offset = 0;
  return CURL_SEEKFUNC_OK;
}

size_t TakeBody(char* bytes, size_t /*one*/, size_t count, void* context) {
  Transfer& transfer = *static_cast<Transfer*>(context);
  std::string& body = transfer.reply.body;
  if (body.size() + count > transfer.request.max_reply_bytes) return 0;
  if (body.empty()) {
    curl_off_t announced = 0;  // CURLOPT_MAXFILESIZE_LARGE bounds it
    curl_easy_getinfo(transfer.easy.get(), CURLINFO_CONTENT_LENGTH_DOWNLOAD_T, &announced);
    if (announced > 0) body.reserve(static_cast<size_t>(announced));
  }
  body.append(bytes, count);
  return count;
}

void SetRequest(Transfer& transfer) {
  CURL* easy = transfer.easy.get();
  const HttpRequest& request = transfer.request;
  curl_easy_setopt(easy, CURLOPT_URL, request.url.c_str());
  curl_easy_setopt(easy, CURLOPT_PATH_AS_IS, 1L);  // the signature covers the path
  curl_easy_setopt(easy, CURLOPT_CUSTOMREQUEST, request.method.c_str());
  curl_off_t size = 0;
  for (const Bytes& part : request.body) size += static_cast<curl_off_t>(part.size());
  // Without a value it keeps libcurl from sending the header.
  curl_slist* headers =
      size < kExpectContinueBytes ? curl_slist_append(nullptr, "Expect:") : nullptr;
  for (const auto& [name, value] : request.headers) {
    headers = curl_slist_append(headers, (name + ": " + value).c_str());
    CHECK(headers != nullptr);
  }
  transfer.headers.reset(headers);
  curl_easy_setopt(easy, CURLOPT_HTTPHEADER, headers);
  if (request.method == "PUT" || request.method == "POST") {
    curl_easy_setopt(easy, CURLOPT_UPLOAD, 1L);
    curl_easy_setopt(easy, CURLOPT_INFILESIZE_LARGE, size);
    curl_easy_setopt(easy, CURLOPT_UPLOAD_BUFFERSIZE, std::min(size, kTransferBufferBytes));
    curl_easy_setopt(easy, CURLOPT_READFUNCTION, GiveBody);
    curl_easy_setopt(easy, CURLOPT_READDATA, &transfer);
    curl_easy_setopt(easy, CURLOPT_SEEKFUNCTION, RewindBody);
    curl_easy_setopt(easy, CURLOPT_SEEKDATA, &transfer);
  } else {
    curl_easy_setopt(easy, CURLOPT_BUFFERSIZE, kTransferBufferBytes);
  }
  curl_easy_setopt(easy, CURLOPT_MAXFILESIZE_LARGE,
                   static_cast<curl_off_t>(request.max_reply_bytes));
  curl_easy_setopt(easy, CURLOPT_WRITEFUNCTION, TakeBody);
  curl_easy_setopt(easy, CURLOPT_WRITEDATA, &transfer);
  curl_easy_setopt(easy, CURLOPT_ERRORBUFFER, transfer.error_text.data());
}

void SetConnection(CURL* easy, const HttpRequest& request, const S3Options& options) {
  curl::SetCommonOptions(easy, options.ca_file);
  curl_easy_setopt(easy, CURLOPT_HTTP_VERSION, int64_t{CURL_HTTP_VERSION_1_1});
  curl_easy_setopt(easy, CURLOPT_CONNECTTIMEOUT_MS, options.timing.connect_timeout_ms);
  curl_easy_setopt(easy, CURLOPT_LOW_SPEED_LIMIT, kStallBytesPerSecond);
  curl_easy_setopt(easy, CURLOPT_LOW_SPEED_TIME, options.timing.stall_timeout_s);
  if (!options.ca_file.empty()) {
    curl_easy_setopt(easy, CURLOPT_CA_CACHE_TIMEOUT, kAuthoritiesCacheSeconds);
  }
  if (request.avoids_proxy || (options.proxy.empty() && NamesLoopback(request.url))) {
    curl_easy_setopt(easy, CURLOPT_PROXY, "");
  } else if (!options.proxy.empty()) {
    curl_easy_setopt(easy, CURLOPT_PROXY, options.proxy.c_str());
    curl_easy_setopt(easy, CURLOPT_NOPROXY, "");
  }
}

HttpReply::Failure FailureOf(CURLcode outcome) {
  switch (outcome) {
    case CURLE_OK: return HttpReply::Failure::kNone;
    case CURLE_COULDNT_RESOLVE_PROXY:
    case CURLE_COULDNT_RESOLVE_HOST:
    case CURLE_COULDNT_CONNECT:
    case CURLE_SSL_CONNECT_ERROR: return HttpReply::Failure::kUnreachable;
    case CURLE_PEER_FAILED_VERIFICATION:
    case CURLE_SSL_CACERT_BADFILE: return HttpReply::Failure::kUntrusted;
    case CURLE_FILESIZE_EXCEEDED:
    case CURLE_WRITE_ERROR: return HttpReply::Failure::kTooLarge;
    default: return HttpReply::Failure::kBroken;
  }
}

HttpReply TakeReply(Transfer& transfer, CURLcode outcome) {
  HttpReply reply = std::move(transfer.reply);
  reply.failure = FailureOf(outcome);
  if (outcome != CURLE_OK) {
    reply.cause = curl::CauseOf(outcome, transfer.error_text.data());
    return reply;
  }
  int64_t status = 0;
  curl_easy_getinfo(transfer.easy.get(), CURLINFO_RESPONSE_CODE, &status);
  reply.status = static_cast<int>(status);
  for (const char* name :
       {"content-range", "date", "etag", "x-amz-bucket-region", "x-amz-checksum-crc32c"}) {
    curl_header* header = nullptr;
    if (curl_easy_header(transfer.easy.get(), name, 0, CURLH_HEADER, -1, &header) == CURLHE_OK) {
      reply.headers[name] = header->value;
    }
  }
  if (const time_t date = curl_getdate(reply.Header("date").c_str(), nullptr); date > 0) {
    reply.date_s = date;
  }
  return reply;
}

CURLM* MakeMulti() {
  curl::StartLibrary();
  CURLM* multi = curl_multi_init();
  CHECK(multi != nullptr);
  curl_multi_setopt(multi, CURLMOPT_MAXCONNECTS, kIdleConnections);
  return multi;
}

}  // namespace

class HttpLoop::Impl {
 public:
  explicit Impl(S3Options options) : options_(std::move(options)), thread_([this] { Run(); }) {}

  void Stop() {
    {
      const std::lock_guard lock(mutex_);
      if (std::exchange(stopped_, true)) return;
      curl_multi_wakeup(multi_.get());
    }
    thread_.join();
  }

  void Post(Callback<> task) {
    const std::lock_guard lock(mutex_);
    if (stopped_) return;
    if (posted_.empty()) curl_multi_wakeup(multi_.get());
    posted_.push_back(std::move(task));
  }

  void After(int64_t delay_ms, Callback<> task) {
    timers_.emplace(NowMs() + delay_ms, std::move(task));
  }

  void Send(HttpRequest request, Callback<HttpReply> done) {
    auto transfer = std::make_unique<Transfer>();
    CURL* easy = transfer->easy.get();
    CHECK(easy != nullptr);
    transfer->request = std::move(request);
    transfer->done = std::move(done);
    SetRequest(*transfer);
    SetConnection(easy, transfer->request, options_);
    CHECK(curl_multi_add_handle(multi_.get(), easy) == CURLM_OK);
    transfers_.emplace(easy, std::move(transfer));
  }

 private:
  void Run() {
    pthread_setname_np(pthread_self(), "bucket");
    sigset_t broken_pipe;  // OpenSSL writes without MSG_NOSIGNAL
    sigemptyset(&broken_pipe);
    sigaddset(&broken_pipe, SIGPIPE);
    pthread_sigmask(SIG_BLOCK, &broken_pipe, nullptr);
    while (RunPosted()) {
      while (!timers_.empty() && timers_.begin()->first <= NowMs()) {
        timers_.extract(timers_.begin()).mapped()();
      }
      AdvanceTransfers();
      const int64_t wait_ms = timers_.empty() ? kLongestPollMs : timers_.begin()->first - NowMs();
      curl_multi_poll(multi_.get(), nullptr, 0,
                      static_cast<int>(std::clamp<int64_t>(wait_ms, 0, kLongestPollMs)), nullptr);
    }
    for (const auto& [easy, transfer] : transfers_) curl_multi_remove_handle(multi_.get(), easy);
    transfers_.clear();
    timers_.clear();
    multi_.reset();  // here, since closing a connection writes to it
  }

  /// False: the loop has stopped.
  bool RunPosted() {
    std::vector<Callback<>> tasks;
    {
      const std::lock_guard lock(mutex_);
      tasks.swap(posted_);
      if (stopped_) return false;
    }
    for (Callback<>& task : tasks) task();
    return true;
  }

  void AdvanceTransfers() {
    int count = 0;
    curl_multi_perform(multi_.get(), &count);
    while (const CURLMsg* ended = curl_multi_info_read(multi_.get(), &count)) {
      std::unique_ptr<Transfer> transfer =
          std::move(transfers_.extract(ended->easy_handle).mapped());
      HttpReply reply = TakeReply(*transfer, ended->data.result);
      curl_multi_remove_handle(multi_.get(), transfer->easy.get());
      Callback<HttpReply> done = std::move(transfer->done);
      transfer.reset();
      done(std::move(reply));
    }
  }

  const S3Options options_;
  // The loop's; other threads only wake it, under mutex_ and before stopped_ is set.
  curl::Multi multi_{MakeMulti()};
  std::map<CURL*, std::unique_ptr<Transfer>> transfers_;
  std::multimap<int64_t, Callback<>> timers_;  // by NowMs

  std::mutex mutex_;  // guards the next two
  std::vector<Callback<>> posted_;
  bool stopped_ = false;

  std::thread thread_;
};

HttpLoop::HttpLoop(const S3Options& options) : impl_(std::make_unique<Impl>(options)) {}
HttpLoop::~HttpLoop() { Stop(); }
void HttpLoop::Stop() { impl_->Stop(); }
void HttpLoop::Post(Callback<> task) { impl_->Post(std::move(task)); }
void HttpLoop::After(int64_t delay_ms, Callback<> task) { impl_->After(delay_ms, std::move(task)); }
void HttpLoop::Send(HttpRequest request, Callback<HttpReply> done) {
  impl_->Send(std::move(request), std::move(done));
}
int64_t HttpLoop::NowMs() { return ClockUs(CLOCK_MONOTONIC) / 1'000; }
int64_t HttpLoop::WallNowS() { return ClockUs(CLOCK_REALTIME) / 1'000'000; }

}  // namespace jangada::storage
