// slow_link PORT MICROSECONDS: a relay that delays both directions of each connection by so much,
// without bounding their rate. It accepts on its standard input, a listening socket, and connects
// to PORT on loopback. It needs neither rights nor the kernel's netem. It runs until it is killed.
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <deque>
#include <memory>
#include <string>
#include <thread>
#include <vector>

namespace {

using Clock = std::chrono::steady_clock;

constexpr size_t kReadBytes = 256 << 10;
/// At most so many reads of one direction are on their way.
constexpr size_t kMaxPieces = 256;

class Socket {
 public:
  explicit Socket(int descriptor) : descriptor_(descriptor) {
    const int on = 1;
    setsockopt(descriptor_, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  }
  ~Socket() { close(descriptor_); }
  Socket(const Socket&) = delete;
  Socket& operator=(const Socket&) = delete;

  int descriptor() const { return descriptor_; }

 private:
  const int descriptor_;
};

struct Piece {
  Clock::time_point due;
  std::string bytes;  // empty: the end of the stream
};

/// Waits until the socket can be read, if that is wanted, or the first piece is due.
bool AwaitInput(const Socket& from, bool wanted, const std::deque<Piece>& pieces) {
  pollfd input{.fd = from.descriptor(), .events = POLLIN};
  if (pieces.empty()) return poll(&input, 1, -1) > 0;
  const std::chrono::nanoseconds left =
      std::max(pieces.front().due - Clock::now(), Clock::duration());
  const timespec timeout{.tv_sec = left / std::chrono::seconds(1),
                         .tv_nsec = (left % std::chrono::seconds(1)).count()};
  return ppoll(&input, wanted ? 1 : 0, &timeout, nullptr) > 0;
}

void Relay(const std::shared_ptr<Socket>& from, const std::shared_ptr<Socket>& to,
           Clock::duration delay) {
  std::vector<char> buffer(kReadBytes);
  std::deque<Piece> pieces;
  while (true) {
    const bool has_ended = !pieces.empty() && pieces.back().bytes.empty();
    if (AwaitInput(*from, !has_ended && pieces.size() < kMaxPieces, pieces)) {
      const ssize_t count = read(from->descriptor(), buffer.data(), buffer.size());
      pieces.push_back({Clock::now() + delay,
                        {buffer.data(), static_cast<size_t>(std::max<ssize_t>(count, 0))}});
    }
    for (; !pieces.empty() && pieces.front().due <= Clock::now(); pieces.pop_front()) {
      const std::string& bytes = pieces.front().bytes;
      if (bytes.empty() ||
          send(to->descriptor(), bytes.data(), bytes.size(), MSG_NOSIGNAL) != std::ssize(bytes)) {
        shutdown(to->descriptor(), SHUT_RDWR);
        return;
      }
    }
  }
}

}  // namespace

int main(int count, char** words) {
  if (count != 3) return 2;
  const sockaddr_in target{
      .sin_family = AF_INET,
      .sin_port = htons(static_cast<uint16_t>(std::strtol(words[1], nullptr, 10))),
      .sin_addr = {htonl(INADDR_LOOPBACK)}};
  const std::chrono::microseconds delay(std::strtol(words[2], nullptr, 10));
  prctl(PR_SET_TIMERSLACK, 1);  // or each delay would be up to 50 microseconds longer
  for (int accepted = 0; (accepted = accept(STDIN_FILENO, nullptr, nullptr)) >= 0;) {
    const auto near = std::make_shared<Socket>(accepted);
    const auto far = std::make_shared<Socket>(socket(AF_INET, SOCK_STREAM, 0));
    if (connect(far->descriptor(), reinterpret_cast<const sockaddr*>(&target), sizeof target) != 0)
      continue;
    std::thread(Relay, near, far, delay).detach();
    std::thread(Relay, far, near, delay).detach();
  }
  return 1;
}
