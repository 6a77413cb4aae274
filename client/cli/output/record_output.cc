#include "client/cli/output/record_output.h"

#include <linux/sockios.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <ctime>
#include <utility>

#include "client/cli/stop_signal.h"

namespace jangada::client {
namespace {

constexpr int64_t kShortestPauseUs = 100;
constexpr int64_t kLongestPauseUs = 50'000;
/// How long a rebalance waits for the reader to take the rest, and a signal for it to take any.
constexpr int64_t kTakeRestUs = 3'000'000;
constexpr int64_t kPacePeriodUs = 1'000'000;
static_assert(2 * kPacePeriodUs < kTakeRestUs, "a steady reader takes the rest in time");
/// Ctrl-C and systemd signal the reader too, which may need this long to end.
constexpr int64_t kReaderEndsUs = 500'000;

/// Waits at most so long for stdout's reader to go away. Returns poll's events; 0: it is there.
int AwaitHangup(int64_t timeout_us) {
  pollfd out{.fd = STDOUT_FILENO, .events = 0, .revents = 0};
  const timespec timeout{.tv_sec = timeout_us / 1'000'000,
                         .tv_nsec = timeout_us % 1'000'000 * 1000};
  return ppoll(&out, 1, &timeout, nullptr) > 0 ? out.revents : 0;
}

}  // namespace

RecordOutput::Kind RecordOutput::KindOfStdout() {
  struct stat out{};
  if (fstat(STDOUT_FILENO, &out) != 0) return Kind::kFile;
  if (S_ISFIFO(out.st_mode)) return Kind::kPipe;
  int unread = 0;
  const bool can_be_measured =
      S_ISSOCK(out.st_mode) && ioctl(STDOUT_FILENO, SIOCOUTQ, &unread) == 0;
  return can_be_measured ? Kind::kSocket : Kind::kFile;
}

RecordOutput::RecordOutput(const Output& output) : output_(output) {
  sigset_t broken_pipe;
  sigemptyset(&broken_pipe);
  sigaddset(&broken_pipe, SIGPIPE);
  pthread_sigmask(SIG_BLOCK, &broken_pipe, &earlier_mask_);
}

RecordOutput::~RecordOutput() {
  if (has_check_failed_ || !CheckReader().ok()) (void)std::raise(SIGPIPE);  // as a write would
  pthread_sigmask(SIG_SETMASK, &earlier_mask_, nullptr);
}

/// The room doubles each time that a fast reader has taken everything.
int64_t RecordOutput::Room() {
  if (!has_reader()) return INT64_MAX;
  if (const int64_t elapsed_us = NowUs() - period_began_us_; elapsed_us >= kPacePeriodUs) {
    taken_in_last_period_ = (taken_ - taken_before_period_) / (elapsed_us / kPacePeriodUs);
    taken_before_period_ = taken_;
    period_began_us_ += elapsed_us;
  }
  const int64_t pace = std::max({taken_in_last_period_, taken_ - taken_before_period_, int64_t{1}});
  return pace - (written_ - taken_);
}

Status RecordOutput::Write(std::string_view records) {
  if (!has_reader()) {
    TRY(output_.PrintRaw(records));
    done_ = taken_ = written_ += std::ssize(records);
    return {};
  }
  if (is_all_taken() && !records.empty()) taken_at_us_ = NowUs();
  // Not through stdio, which does not say how much of a failed write has reached the pipe.
  while (!records.empty()) {
    const ssize_t count = write(STDOUT_FILENO, records.data(), records.size());
    if (count < 0) {
      has_write_failed_ = errno != EINTR;
      return Error{ErrorCode::kIoError, "stdout can't be written to"};
    }
    written_ += count;
    records.remove_prefix(static_cast<size_t>(count));
  }
  MeasureTaken();
  return {};
}

/// The bytes of other writers, and a socket's overhead, can only make the result too low.
void RecordOutput::MeasureTaken() {
  int unread = 0;
  if (ioctl(STDOUT_FILENO, kind_ == Kind::kPipe ? FIONREAD : SIOCOUTQ, &unread) != 0) return;
  // A socket drops what its reader has left, and reports that as an error, which a write clears.
  if (kind_ == Kind::kSocket && (has_write_failed_ || (AwaitHangup(0) & POLLERR) != 0)) return;
  if (written_ - unread <= taken_) return;
  taken_ = written_ - unread;
  taken_at_us_ = NowUs();
  done_ = taken_ - 1;  // all but the record that holds the last byte taken
}

void RecordOutput::Refresh() {
  if (is_all_done()) return;
  is_reader_gone_ = AwaitHangup(0) != 0;  // first, so that the count of a gone reader is final
  MeasureTaken();
  const int64_t hold_us = lock_ms_ * 1000 * 4 / 5;
  if (!is_reader_gone_ && is_all_taken() && NowUs() - taken_at_us_ >= hold_us) done_ = taken_;
}

Status RecordOutput::CheckReader() {
  if (!is_reader_gone_ || is_all_done() || StopSignal::caught() != 0) return {};
  has_check_failed_ = true;
  return Error{ErrorCode::kIoError, "the reader of stdout has ended before the last record"};
}

void RecordOutput::Pause() const {
  AwaitHangup(std::clamp((NowUs() - taken_at_us_) / 2, kShortestPauseUs, kLongestPauseUs));
}

void RecordOutput::AwaitAllTaken() {
  const int64_t give_up_us = NowUs() + kTakeRestUs;
  for (Refresh(); !is_all_taken() && !is_reader_gone_ && NowUs() < give_up_us; Refresh()) Pause();
}

/// What is in a pipe cannot be taken back: a reader that goes on would do those records again.
void RecordOutput::EndInputEarly() {
  for (int64_t before = -1; std::exchange(before, taken_) != taken_;) AwaitAllTaken();
  if (!is_all_taken() || is_all_done()) return;
  if (AwaitHangup(StopSignal::caught() != 0 ? kReaderEndsUs : 0) == 0) EndInput();
}

}  // namespace jangada::client
