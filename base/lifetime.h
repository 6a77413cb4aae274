// Lifetime: "do this, unless I am gone". An object that waits for completions has one as a member,
// and guards with it each completion that uses `this`. A guarded completion is dropped once the
// lifetime has ended. For a delayed task see base/timer.h.
//
// The lifetime and its guarded completions run on one executor; they may be destroyed anywhere.
#pragma once

#include <memory>
#include <utility>

namespace jangada {

class Lifetime {
 public:
  /// Observes a lifetime without extending it, for work that its owner hands to another object.
  class Watch {
   public:
    bool has_ended() const { return token_.expired(); }

    /// A function that calls `function` unless the lifetime has ended.
    template <class F>
    auto Guard(F function) const {
      return [token = token_, function = std::move(function)](auto&&... args) mutable {
        if (!token.expired()) function(std::forward<decltype(args)>(args)...);
      };
    }

   private:
    friend class Lifetime;
    explicit Watch(std::weak_ptr<const void> token) : token_(std::move(token)) {}

    std::weak_ptr<const void> token_;
  };

  Lifetime() = default;
  Lifetime(const Lifetime&) = delete;
  Lifetime& operator=(const Lifetime&) = delete;

  Watch watch() const { return Watch(token_); }
  template <class F>
  auto Guard(F function) const {
    return watch().Guard(std::move(function));
  }

  /// Ends it before its destructor does: for an owner whose members call each other's completions
  /// while they are destroyed.
  void End() { token_.reset(); }
  /// Drops the completions that were guarded so far. Later ones run.
  void Restart() { token_ = std::make_shared<char>(); }

 private:
  std::shared_ptr<const void> token_ = std::make_shared<char>();
};

}  // namespace jangada
