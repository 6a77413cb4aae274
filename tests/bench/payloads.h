// Payloads: the values of kafka_load's records. Each is a slice of one buffer, so none is copied.
#pragma once

#include <array>
#include <cstddef>
#include <string>

#include "base/random.h"

class Payloads {
 public:
  /// Random bytes, so that no compression helps anybody; or lines like those of a web server's log.
  Payloads(size_t record_bytes, bool text) : record_bytes_(record_bytes) {
    jangada::Random random(20261126);
    while (bytes_.size() < record_bytes + (1 << 20)) {
      bytes_ += text ? LogLine(random) : std::string(1, static_cast<char>(random.Below(256)));
    }
  }

  char* Next() {
    at_ = (at_ + 4099) % (bytes_.size() - record_bytes_);
    return bytes_.data() + at_;
  }

 private:
  static std::string LogLine(jangada::Random& random) {
    constexpr std::array kCalls = {"GET /api/orders/", "POST /api/payments/", "GET /static/image-"};
    const auto number = [&random](uint64_t below) { return std::to_string(random.Below(below)); };
    std::string line = "level=info client=10.0." + number(256);
    line += " request=\"" + std::string(kCalls.at(random.Below(kCalls.size())));
    line += number(1'000'000) + " HTTP/1.1\" status=200 bytes=";
    line += number(50'000) + " agent=\"Mozilla/5.0 (X11; Linux x86_64)\" took_ms=";
    return line + number(300) + "\n";
  }

  const size_t record_bytes_;
  std::string bytes_;
  size_t at_ = 0;
};
