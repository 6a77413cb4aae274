#include "base/units.h"

#include <algorithm>
#include <cmath>
#include <span>
#include <string>

#include "base/text.h"

namespace jangada {
namespace {

struct Unit {
  std::string_view name;
  int64_t factor = 1;
};

constexpr std::string_view kNumberLetters = "0123456789.";
constexpr int64_t kLargestAmount = 9'000'000'000'000'000'000;
constexpr int64_t kKi = 1024, kMi = kKi * 1024, kGi = kMi * 1024, kTi = kGi * 1024;
constexpr Unit kSizeSuffixes[] = {{"", 1},
                                  {"B", 1},
                                  {"K", kKi},
                                  {"k", kKi},
                                  {"KiB", kKi},
                                  {"kB", 1'000},
                                  {"KB", 1'000},
                                  {"M", kMi},
                                  {"MiB", kMi},
                                  {"MB", 1'000'000},
                                  {"G", kGi},
                                  {"GiB", kGi},
                                  {"GB", 1'000'000'000},
                                  {"T", kTi},
                                  {"TiB", kTi},
                                  {"TB", 1'000'000'000'000}};
constexpr Unit kTimeSuffixes[] = {{"", 1'000},      {"s", 1'000},    {"ms", 1},
                                  {"m", 60'000},    {"min", 60'000}, {"h", 3'600'000},
                                  {"d", 86'400'000}};
constexpr Unit kTimeUnits[] = {{"ms", 1}, {"minutes", 60'000}, {"hours", 3'600'000}};

/// 0: none has that name.
int64_t FactorOf(std::string_view name, std::span<const Unit> units) {
  const auto unit = std::ranges::find(units, name, &Unit::name);
  return unit == units.end() ? 0 : unit->factor;
}

size_t NumberEnd(std::string_view text) {
  return std::min(text.find_first_not_of(kNumberLetters), text.size());
}

bool EndsInUnit(std::string_view text) {
  return !text.empty() && kNumberLetters.find(text.back()) == std::string_view::npos;
}

std::optional<int64_t> ParseWithSuffix(std::string_view text, std::span<const Unit> suffixes) {
  const std::optional<double> number = ParseNumber(text.substr(0, NumberEnd(text)));
  const int64_t factor = FactorOf(text.substr(NumberEnd(text)), suffixes);
  if (!number || factor == 0) return std::nullopt;
  const double value = std::round(*number * static_cast<double>(factor));
  if (value > static_cast<double>(kLargestAmount)) return std::nullopt;
  return static_cast<int64_t>(value);
}

}  // namespace

std::optional<int64_t> ParseBytes(std::string_view text) {
  return ParseWithSuffix(text, kSizeSuffixes);
}

/// Abseil's parser knows no days.
std::optional<int64_t> ParseDuration(std::string_view text) {
  if (!EndsInUnit(text)) return ParseWithSuffix(text, kTimeSuffixes);
  int64_t total_ms = 0;
  while (!text.empty()) {
    const std::string_view part =
        text.substr(0, text.find_first_of(kNumberLetters, NumberEnd(text)));
    const std::optional<int64_t> ms = ParseWithSuffix(part, kTimeSuffixes);
    if (!ms || *ms > kLargestAmount - total_ms) return std::nullopt;
    total_ms += *ms;
    text.remove_prefix(part.size());
  }
  return total_ms;
}

std::optional<int64_t> ConvertTo(std::string_view unit, std::string_view text) {
  const std::string_view suffix = Trimmed(text.substr(NumberEnd(text)));
  if (!EndsInUnit(suffix) || NumberEnd(suffix) > 0) return std::nullopt;
  const std::string value = std::string(text.substr(0, NumberEnd(text))).append(suffix);
  if (unit == "bytes") return ParseBytes(value);
  const int64_t unit_ms = FactorOf(unit, kTimeUnits);
  const std::optional<int64_t> ms = ParseDuration(value);
  if (!ms || unit_ms == 0 || *ms % unit_ms != 0) return std::nullopt;
  return *ms / unit_ms;
}

bool IsTimeUnit(std::string_view unit) { return FactorOf(unit, kTimeUnits) != 0; }

}  // namespace jangada
