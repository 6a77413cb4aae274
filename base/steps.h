// Steps: asynchronous calls, written in the order in which they run. The steps share one State,
// which lives until the last of them has ended. The first error skips the remaining steps.
//
//   Steps<Owner>()
//       .Then([&context, backup](Owner& owner, const Next& next) {
//         FindLastGeneration(context, backup, next.Into(owner.generation));
//       })
//       .Then([&context, backup](Owner& owner, const Next& next) {
//         IsOwnGeneration(context, backup, owner.generation, next.Into(owner.is_this_cluster));
//       })
//       .RunAndAnswer(std::move(done));
//
// A step runs within the completion of the step before it, so Steps posts nothing and takes no
// lock: all completions must come on one executor. If a completion is dropped, the state and `done`
// are destroyed with it.
#pragma once

#include <cstddef>
#include <deque>
#include <memory>
#include <optional>
#include <type_traits>
#include <utility>

#include "base/callback.h"
#include "base/lifetime.h"
#include "base/result.h"

namespace jangada {

/// The outcome of `result` without its value.
template <class T>
Status WithoutValue(const Result<T>& result) {
  return result.ok() ? Status() : Status(result.error());
}

/// Ends a step. It is a Callback<Status>, and is used once: called, or through one of its methods.
class Next {
 public:
  void operator()(const Status& status = {}) const { status.ok() ? Continue() : End(status); }

  /// Ends all steps with success.
  void SkipRest() const { End({}); }

  /// A completion that ends the step, and drops its value.
  auto DroppingValue() const {
    return [next = *this](const auto& result) { next(WithoutValue(result)); };
  }

  /// A completion that stores its value in `place`, a part of the state, and ends the step.
  template <class Place>
  auto Into(Place& place) const {
    return [next = *this, &place](auto result) {
      if (!result.ok()) return next(result.error());
      place = *std::move(result);
      next();
    };
  }

  /// Like Into, but kNotFound is no error: it leaves `place` as it is.
  template <class Place>
  auto IntoIfFound(Place& place) const {
    return [next = *this, &place](auto result) {
      if (!result.ok() && result.error().code == ErrorCode::kNotFound) return next();
      next.Into(place)(std::move(result));
    };
  }

 private:
  template <class State>
  friend class Steps;

  /// Steps and `done` own the state. They stay until the last Next is gone, since a step is still
  /// on the stack when its completion comes at once.
  struct Sequence {
    std::deque<Callback<const Next&>> steps;
    size_t begun = 0;
    Callback<Status> done;
    std::optional<Lifetime::Watch> owner;

    bool is_abandoned() const { return owner && owner->has_ended(); }
  };

  explicit Next(std::shared_ptr<Sequence> sequence) : sequence_(std::move(sequence)) {}

  void Continue() const {
    const Next self = *this;  // the step may destroy the completion that holds this one
    Sequence& sequence = *self.sequence_;
    if (sequence.begun == sequence.steps.size()) return self.End({});
    if (!sequence.is_abandoned()) sequence.steps[sequence.begun++](self);
  }

  void End(const Status& status) const {
    const std::shared_ptr<Sequence> sequence = sequence_;
    if (!sequence->is_abandoned()) std::exchange(sequence->done, nullptr)(status);
  }

  std::shared_ptr<Sequence> sequence_;
};

struct NoState {};

template <class State = NoState>
class [[nodiscard]] Steps {
 public:
  explicit Steps(State state = {}) : state_(std::make_shared<State>(std::move(state))) {}

  /// Once `owner` has ended, no further step runs, and neither does `done`.
  Steps While(const Lifetime::Watch& owner) && {
    sequence_->owner = owner;
    return std::move(*this);
  }

  /// Adds a step, which has one of three forms:
  ///   void(State&, const Next&)  waits for something;
  ///   void(const Next&)          does so without the state;
  ///   Status(State&)             ends when it returns.
  template <class Step>
  Steps Then(Step step) && {
    auto run = [state = state_, step = std::move(step)](const Next& next) mutable {
      if constexpr (std::is_invocable_v<Step&, State&, const Next&>) {
        step(*state, next);
      } else if constexpr (std::is_invocable_v<Step&, const Next&>) {
        step(next);
      } else {
        next(step(*state));
      }
    };
    sequence_->steps.emplace_back(std::move(run));
    return std::move(*this);
  }

  /// Begins the first step. `done` gets the first error, or success.
  void Run(Callback<Status> done) && {
    sequence_->done = std::move(done);
    Next(std::move(sequence_)).Continue();
  }

  /// Begins the first step. `done` gets the first error, or what `answer(State&)` returns.
  template <class T, class Answer>
  void RunAndAnswer(Callback<Result<T>> done, Answer answer) && {
    auto on_ended = [state = state_, done = std::move(done),
                     answer = std::move(answer)](const Status& status) mutable {
      status.ok() ? done(answer(*state)) : done(status.error());
    };
    std::move(*this).Run(std::move(on_ended));
  }

  /// Begins the first step. `done` gets the first error, or the state.
  void RunAndAnswer(Callback<Result<State>> done) && {
    std::move(*this).RunAndAnswer(std::move(done), [](State& state) { return std::move(state); });
  }

 private:
  std::shared_ptr<State> state_;
  std::shared_ptr<Next::Sequence> sequence_ = std::make_shared<Next::Sequence>();
};

}  // namespace jangada
