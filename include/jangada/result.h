// Result<T>: a value or an Error. Operating errors travel this way; the library does not throw.
// An Error's message is one sentence for a person: what is wrong and what to do about it. Values;
// taking the value of an error aborts the process.
#pragma once

#include <memory>
#include <new>
#include <ostream>
#include <string>
#include <type_traits>
#include <utility>

#include "jangada/misuse.h"

namespace jangada {

/// What went wrong, as a program needs to know it. Each API maps these to its own codes in one
/// place.
enum class ErrorCode {
  // The caller's mistake: repeating the call cannot help.
  kInvalidArgument,
  kNotFound,
  kUnknownTopic,
  kAlreadyExists,
  kOffsetOutOfRange,
  kRecordTooLarge,
  kCorruptRecord,       // the bytes that the client sent fail their checksum or their own counts
  kFailedPrecondition,  // valid, but not in the present state (a change is under way, a node is
                        // down)
  kPermissionDenied,    // another cluster, another disk, a node that was removed
  kUnsupportedVersion,
  // Idempotent producers.
  kOutOfOrderSequence,
  kDuplicateSequence,
  kProducerFenced,
  kUnknownProducer,
  // Not applied; safe to retry (kNotLeader: elsewhere).
  kNotLeader,
  kUnavailable,
  kThrottled,
  kDiskFull,
  kShuttingDown,  // unlike those above, it may end a write that has been applied, or will be
  // Outcome unknown: it may have been done, or may yet be.
  kTimeout,
  // Serious failures.
  kIoError,
  kDataCorrupt,  // stored data is damaged
  kInternal,
  // Transactions.
  kTransactionAborted,       // by its time-out or an operator: abort it, and do its work again
  kInvalidTransactionState,  // none is ongoing, or it has ended in the other way
};
inline constexpr ErrorCode kLastErrorCode = ErrorCode::kInvalidTransactionState;

/// "NOT_LEADER" and the like: stable names for logs and for machines.
const char* ErrorCodeName(ErrorCode code);
std::ostream& operator<<(std::ostream& out, ErrorCode code);

/// Tells apart some errors that share a code, so that no program has to search their messages.
enum class ErrorReason {
  kUnspecified,
  kCutOff,              // the node has no contact with a majority of the nodes: ask another one
  kTopicNotAuthorized,  // the caller lacks a right on a topic
  kEveryRecordRefused,  // no part of the batch would be accepted either
  kGroupHasMembers,     // the call needs a consumer group without members
  kNotAMember,          // between nodes: the cluster has no node with the caller's id
  kReplaced,            // between nodes: another node has taken the caller's id
};
inline constexpr ErrorReason kLastErrorReason = ErrorReason::kReplaced;

/// "CUT_OFF" and the like; empty for kUnspecified.
const char* ErrorReasonName(ErrorReason reason);
/// kUnspecified for a name that this version does not know.
ErrorReason ErrorReasonNamed(const std::string& name);

struct Error {
  ErrorCode code = ErrorCode::kInternal;
  std::string message;
  ErrorReason reason = ErrorReason::kUnspecified;

  friend bool operator==(const Error&, const Error&) = default;
  friend std::ostream& operator<<(std::ostream& out, const Error& error) {
    return out << error.code << ": " << error.message;
  }
};

template <class T>
class [[nodiscard]] Result {
 public:
  Result(T value) : value_(std::move(value)), ok_(true) {}  // NOLINT(google-explicit-constructor)
  // NOLINTNEXTLINE(google-explicit-constructor)
  Result(Error error) : error_(std::move(error)), ok_(false) {}

  Result(const Result& other)
    requires std::is_copy_constructible_v<T>
  {
    ConstructFrom(other);
  }
  Result(Result&& other) noexcept { ConstructFrom(std::move(other)); }
  Result& operator=(Result other) noexcept {
    Destroy();
    ConstructFrom(std::move(other));
    return *this;
  }
  ~Result() { Destroy(); }

  bool ok() const { return ok_; }
  explicit operator bool() const { return ok(); }

  /// REQUIRES: ok().
  T& value() & {
    RequireOk();
    return value_;
  }
  const T& value() const& {
    RequireOk();
    return value_;
  }
  /// By value, so that a loop over what a call answered does not run over what is gone.
  T value() && {
    RequireOk();
    return std::move(value_);
  }
  T& operator*() & { return value(); }
  const T& operator*() const& { return value(); }
  T operator*() && { return std::move(*this).value(); }
  T* operator->() { return &value(); }
  const T* operator->() const { return &value(); }

  /// REQUIRES: !ok().
  const Error& error() const {
    if (ok()) internal::Misused("error() of a Result that holds a value");
    return error_;
  }

 private:
  void RequireOk() const {
    if (!ok()) internal::Misused(error_.message);
  }

  template <class Other>
  void ConstructFrom(Other&& other) {
    ok_ = other.ok_;
    if (ok_) {
      ::new (static_cast<void*>(std::addressof(value_))) T(std::forward<Other>(other).value_);
    } else {
      ::new (static_cast<void*>(&error_)) Error(std::forward<Other>(other).error_);
    }
  }
  void Destroy() { ok_ ? value_.~T() : error_.~Error(); }

  // Not std::variant, whose instantiation for each T is a large part of the time to compile.
  union {
    T value_;
    Error error_;
  };
  bool ok_;
};

/// Success without a value, or an Error.
template <>
class [[nodiscard]] Result<void> {
 public:
  Result() = default;
  Result(Error error)  // NOLINT(google-explicit-constructor)
      : error_(std::move(error)), ok_(false) {}

  bool ok() const { return ok_; }
  explicit operator bool() const { return ok_; }
  void value() const {
    if (!ok_) internal::Misused(error_.message);
  }

  const Error& error() const {
    if (ok_) internal::Misused("error() of a Result that holds a value");
    return error_;
  }

 private:
  Error error_;
  bool ok_ = true;
};

using Status = Result<void>;

}  // namespace jangada
