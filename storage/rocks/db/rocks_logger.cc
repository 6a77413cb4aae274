#include "storage/rocks/db/rocks_logger.h"

#include <array>
#include <cstdarg>
#include <cstdio>
#include <string_view>

#include "base/exit_guard.h"
#include "base/log.h"

namespace jangada::storage {
namespace {

class RocksLogger final : public rocksdb::Logger {
 public:
  RocksLogger() : Logger(rocksdb::WARN_LEVEL) {}

  void LogHeader(const char*, va_list) override {}  // all options, at each start
  void Logv(const char*, va_list) override {}       // without a level
  void Logv(rocksdb::InfoLogLevel level, const char* format, va_list arguments) override {
    const log::Level ours = level == rocksdb::ERROR_LEVEL || level == rocksdb::FATAL_LEVEL
                                ? log::Level::kWarn
                                : log::Level::kDebug;
    std::array<char, 1024> text{};
    std::vsnprintf(text.data(), text.size(), format, arguments);
    const std::string_view lines = text.data();
    guard_.Run([&] {
      log::Write(ours, "RocksDB reports text=\"{}\"", lines.substr(0, lines.find('\n')));
    });
  }

 private:
  log::ExitGuard& guard_ = log::ExitGuard::Get();
};

}  // namespace

std::shared_ptr<rocksdb::Logger> NewRocksLogger() { return std::make_shared<RocksLogger>(); }

}  // namespace jangada::storage
