#include "base/log.h"

#include <spdlog/spdlog.h>

#include <exception>
#include <string_view>

#include "base/printable.h"
#include "base/troubles.h"

namespace jangada::log {
namespace {

spdlog::level::level_enum ToSpdlog(Level level) {
  return static_cast<spdlog::level::level_enum>(level);
}

static_assert(static_cast<int>(Level::kTrace) == SPDLOG_LEVEL_TRACE);
static_assert(static_cast<int>(Level::kCritical) == SPDLOG_LEVEL_CRITICAL);

}  // namespace

bool IsOn(Level level) { return spdlog::default_logger_raw()->should_log(ToSpdlog(level)); }

void WriteLine(Level level, fmt::string_view format, fmt::format_args arguments) {
  if (level == Level::kError) troubles::NoteLoggedError({format.data(), format.size()});
  fmt::memory_buffer line;
  try {
    fmt::vformat_to(fmt::appender(line), format, arguments);
  } catch (const std::exception& error) {  // a line of the log ends no node
    line.append(format);
    line.append(std::string_view(" (cannot be formatted)"));
  }
  // Arguments hold clients' text, which must neither forge a line nor steer a terminal.
  const bool has_lines =
      std::string_view(format.data(), format.size()).find('\n') != std::string_view::npos;
  const std::string shown = Printable({line.data(), line.size()}, has_lines ? "\n" : "");
  spdlog::default_logger_raw()->log(ToSpdlog(level),
                                    spdlog::string_view_t(shown.data(), shown.size()));
}

}  // namespace jangada::log
