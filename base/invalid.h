// The error for an argument that is wrong. Pure.
#pragma once

#include <string>
#include <utility>

#include "base/result.h"

namespace jangada {

inline Error Invalid(std::string sentence) {
  return {ErrorCode::kInvalidArgument, std::move(sentence)};
}

}  // namespace jangada
