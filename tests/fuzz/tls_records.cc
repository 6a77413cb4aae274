// TLS 1.3 records from a side that has the keys, mixed with bytes from one that has not. What comes
// out does not depend on how the bytes arrive.
#include "tests/server/net/tls_records.h"

#include "tests/fuzz/target.h"

namespace jangada::fuzz {
namespace {

enum Step : uint8_t { kRaw, kRecord, kRecordThenNewKey, kPaddedToTheLimit, kSteps };
constexpr int kMaxSteps = 64;

}  // namespace

void Run(std::string_view bytes) {
  Input input(bytes);
  const uint8_t choice = input.Byte();
  const server::TrafficSecrets secrets = server::TestSecrets((choice & 1) != 0);
  server::TrafficKey sender(secrets.receiving);
  std::string stream;
  for (int i = 0; i < kMaxSteps && !input.AtEnd(); ++i) {
    const int step = input.Byte() % kSteps;
    std::string piece(input.Take(input.Byte()));
    if (step == kPaddedToTheLimit)
      piece.append(server::TlsRecordLayer::kMaxPlaintextBytes - 8, '\0');
    stream += step == kRaw ? piece : server::RawRecord(sender, piece);
    if (step == kRecordThenNewKey) sender.Update();
  }
  server::TlsRecordLayer whole(secrets);
  server::TlsRecordLayer cut(secrets);
  const std::string text = OpenInPieces(whole, stream);
  CHECK(OpenInPieces(cut, stream, 1 + choice / 2 + stream.size() / 1024) == text);
  CHECK(SealInPieces(whole, text) == SealInPieces(cut, text, 1 + choice));
  CHECK(whole.ended() == cut.ended() && whole.SealAlert() == cut.SealAlert());
}

std::vector<std::string> Seeds() {
  using namespace std::string_literals;
  const auto step = [](Step kind, const std::string& piece) {
    return Seed(kind, Seed(static_cast<uint8_t>(piece.size()), piece));
  };
  const std::string data = step(kRecord, "data\x17");
  return {Seed(1, data + step(kRecordThenNewKey, "\x18\0\0\1\1\x16"s) + data),
          Seed(8, step(kRecord, "\4\0\0\2xy\x16"s) + step(kPaddedToTheLimit, "x\x17")),
          Seed(3, step(kRecord, "\1\0\x15"s) + data),
          Seed(5, data + step(kRaw, "\x17\3\3\0\x11"s) + data)};
}

}  // namespace jangada::fuzz
