#include "server/console/decoder/avro_logical_types.h"

#include <fmt/format.h>

#include <chrono>
#include <utility>
#include <vector>

namespace jangada::server::console {
namespace {

constexpr int64_t kSecondsPerDay = 86'400;
constexpr size_t kMaxDecimalBytes = 64;
constexpr int64_t kMaxDecimalScale = 200;

/// Rounds down, so the remainder is never negative.
std::pair<int64_t, int64_t> FloorDivide(int64_t number, int64_t divisor) {
  const int64_t remainder = number % divisor;
  if (remainder < 0) return {number / divisor - 1, remainder + divisor};
  return {number / divisor, remainder};
}

std::optional<std::string> DateText(int64_t days) {
  constexpr int64_t kFirstDayOfYear1 = -719'162;
  constexpr int64_t kLastDayOfYear9999 = 2'932'896;
  if (days < kFirstDayOfYear1 || days > kLastDayOfYear9999) return std::nullopt;
  const std::chrono::year_month_day date{std::chrono::sys_days(std::chrono::days(days))};
  return fmt::format("{:04}-{:02}-{:02}", static_cast<int>(date.year()),
                     static_cast<unsigned>(date.month()), static_cast<unsigned>(date.day()));
}

}  // namespace

std::optional<std::string> AvroTimeText(std::string_view logical_type, int64_t count) {
  if (logical_type == "date") return DateText(count);
  const std::string_view kind = logical_type.substr(0, logical_type.rfind('-'));
  const std::string_view unit = logical_type.substr(kind.size());
  int64_t per_second = 0;
  if (unit == "-millis") per_second = 1'000;
  if (unit == "-micros") per_second = 1'000'000;
  if (unit == "-nanos") per_second = 1'000'000'000;
  if (per_second == 0) return std::nullopt;
  const auto [seconds, fraction] = FloorDivide(count, per_second);
  const auto [days, second] = FloorDivide(seconds, kSecondsPerDay);
  const std::string time =
      fmt::format("{:02}:{:02}:{:02}.{}", second / 3600, second / 60 % 60, second % 60,
                  std::to_string(per_second + fraction).substr(1));
  if (kind == "time" && days == 0) return time;
  const std::optional<std::string> date = DateText(days);
  if (date && kind == "timestamp") return *date + "T" + time + "Z";
  if (date && kind == "local-timestamp") return *date + "T" + time;
  return std::nullopt;
}

std::optional<std::string> AvroDecimalText(std::string_view bytes, int64_t scale) {
  if (bytes.empty() || bytes.size() > kMaxDecimalBytes || scale < 0 || scale > kMaxDecimalScale) {
    return std::nullopt;
  }
  const bool is_negative = (bytes.front() & 0x80) != 0;
  std::vector<int> digits(scale + 1);  // the least significant first
  const auto multiply_and_add = [&digits](int factor, int carry) {
    for (int& digit : digits) {
      carry += digit * factor;
      digit = carry % 10;
      carry /= 10;
    }
    for (; carry > 0; carry /= 10) digits.push_back(carry % 10);
  };
  for (const unsigned char byte : bytes) multiply_and_add(256, is_negative ? 255 - byte : byte);
  if (is_negative) multiply_and_add(1, 1);
  std::string text = is_negative ? "-" : "";
  for (auto digit = digits.rbegin(); digit != digits.rend(); ++digit)
    text += std::to_string(*digit);
  if (scale > 0) text.insert(text.size() - scale, ".");
  return text;
}

}  // namespace jangada::server::console
