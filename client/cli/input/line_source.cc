#include "client/cli/input/line_source.h"

#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstring>
#include <string_view>
#include <utility>

#include "base/text_file.h"

namespace jangada::client {
namespace {

/// More than the largest record takes as JSON, where a byte may become six.
constexpr size_t kMaxLineBytes = 128 << 20;

/// `is_all`: the input holds no newline.
Status CheckFirst(std::string_view line, bool is_all) {
  const bool has_utf16_mark = line.starts_with("\xff\xfe") || line.starts_with("\xfe\xff");
  if (has_utf16_mark && line.find('\0') != std::string_view::npos) {
    return Error{ErrorCode::kInvalidArgument,
                 "the input is UTF-16, which Windows calls Unicode; save it as UTF-8 or convert it "
                 "with `iconv -f UTF-16 -t UTF-8`, or give --raw to keep every byte"};
  }
  if (is_all && line.substr(0, line.size() - 1).find('\r') != std::string_view::npos) {
    return Error{ErrorCode::kInvalidArgument,
                 "the input's lines end in carriage returns alone; convert them with `tr '\\r' "
                 "'\\n'`, or give --raw to take all for one record"};
  }
  return {};
}

}  // namespace

Result<bool> LineSource::Fill() {
  buffer_.erase(0, taken_);
  searched_ -= taken_;
  taken_ = 0;
  std::array<char, 64 << 10> chunk;
  for (;;) {
    if (!stop_.WaitReadable(fd_)) return false;
    const ssize_t got = read(fd_, chunk.data(), chunk.size());
    if (got > 0) {
      ++reads_;
      buffer_.append(chunk.data(), static_cast<size_t>(got));
      return true;
    }
    if (got == 0) return false;
    if (errno != EINTR && errno != EAGAIN) {
      return Error{ErrorCode::kIoError,
                   std::string("the records can't be read: ") + std::strerror(errno)};
    }
  }
}

Result<std::optional<std::string>> LineSource::Next() {
  TRY_ASSIGN(std::optional<std::string> line, NextRaw());
  if (form_ == Form::kRaw || !line) return line;
  if (std::exchange(is_first_, false)) TRY(CheckFirst(*line, ended_));
  // Before any line: files are joined with `cat`.
  if (line->starts_with(kByteOrderMark)) line->erase(0, kByteOrderMark.size());
  if (line->ends_with('\r')) line->pop_back();
  return line;
}

Result<std::optional<std::string>> LineSource::NextRaw() {
  for (;;) {
    const size_t newline = buffer_.find('\n', searched_);
    if (newline != std::string::npos) {
      std::string line = buffer_.substr(taken_, newline - taken_);
      taken_ = searched_ = newline + 1;
      return std::optional(std::move(line));
    }
    searched_ = buffer_.size();
    if (searched_ - taken_ > kMaxLineBytes) {
      return Error{ErrorCode::kRecordTooLarge,
                   "a line is longer than 128 MiB, which no record can be; give one record a line"};
    }
    if (ended_) break;
    TRY_ASSIGN(const bool more, Fill());
    ended_ = !more;
  }
  if (stop_.requested() || taken_ == buffer_.size()) return std::optional<std::string>();
  std::string last = buffer_.substr(taken_);
  taken_ = searched_ = buffer_.size();
  return std::optional(std::move(last));
}

}  // namespace jangada::client
