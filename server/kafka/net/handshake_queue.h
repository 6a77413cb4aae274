// HandshakeQueue: decides when the TLS handshakes of one thread begin, so that a crowd of clients
// gets in at the speed of the workers and no signature is wasted.
//
// - Only a few handshakes wait for their first step, the costly one. So the later steps of begun
//   handshakes, and the logins behind them, never queue behind a crowd.
// - The address with the fewest handshakes goes first, and then the newest handshake, whose client
//   is the least likely to have given up.
// - The begun ones are bounded, since each holds tens of kilobytes. At that bound one is evicted if
//   its client has stalled, or if its address holds far more than the newcomer's.
//
// One thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <string>

namespace jangada::server::kafka {

class HandshakeQueue {
 public:
  /// One at a worker, and one ready for it.
  static constexpr size_t kFirstSteps = 2;

  /// Its methods must not call the queue.
  class Handshake {
   public:
    virtual const std::string& address() const = 0;
    /// Its client has kept the node waiting for long.
    virtual bool IsStalled(int64_t now_us) const = 0;
    virtual void OnBegun() = 0;
    virtual void OnEvicted() = 0;

   protected:
    ~Handshake() = default;
  };

  explicit HandshakeQueue(size_t capacity) : capacity_(capacity > 0 ? capacity : 1) {}

  /// `handshake` must stay alive until Remove.
  void Add(Handshake* handshake, int64_t now_us);
  /// Does nothing after the first time.
  void OnStepDone(Handshake* handshake, int64_t now_us);
  /// Whether it waits, was begun or was evicted.
  void Remove(Handshake* handshake, int64_t now_us);
  /// Begins all that may begin. Call it about once a second, since clients stall without an event.
  void Advance(int64_t now_us);

 private:
  struct Address {
    std::list<Handshake*> waiting;  // oldest first
    size_t begun = 0;
    size_t size() const { return waiting.size() + begun; }
  };

  /// Null: none waits.
  Address* NextAddress();
  /// False: none gives way to a handshake of `newcomer`.
  bool EvictFor(const Address& newcomer, int64_t now_us);
  void Forget(Handshake* handshake);

  const size_t capacity_;
  std::map<std::string, Address> addresses_;  // none is empty
  std::list<Handshake*> begun_;               // oldest first
  std::list<Handshake*> in_first_step_;       // of those
};

}  // namespace jangada::server::kafka
