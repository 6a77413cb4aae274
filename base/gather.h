// Gather: collects the answers to several questions that are under way at once. Any thread.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "base/callback.h"
#include "base/latch.h"

namespace jangada {

/// Returns `count` callbacks, each of which is to be called once. `done` gets their answers in the
/// order of the callbacks, on the thread that answers last; at once if `count` is 0.
template <class Answer>
std::vector<Callback<Answer>> Gather(size_t count, Callback<std::vector<Answer>> done) {
  std::vector<Callback<Answer>> replies;
  if (count == 0) {
    done({});
    return replies;
  }
  const auto places = std::make_shared<std::vector<std::optional<Answer>>>(count);
  const auto latch =
      std::make_shared<Latch>(static_cast<int>(count), [places, done = std::move(done)]() mutable {
        std::vector<Answer> answers;
        answers.reserve(places->size());
        for (std::optional<Answer>& place : *places) {
          CHECK(place.has_value());
          answers.push_back(std::move(*place));
        }
        done(std::move(answers));
      });
  for (size_t i = 0; i < count; ++i) {
    replies.emplace_back([places, latch, i](Answer answer) {
      (*places)[i].emplace(std::move(answer));
      latch->Done();
    });
  }
  return replies;
}

}  // namespace jangada
