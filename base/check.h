// CHECK: a programmer's error ends the process at once, and says which values broke which rule.
// Always on, in every build. An operating error (a full disk, a bad request) is a Result, never a
// CHECK. Safe from any thread.
#pragma once

#include <iosfwd>
#include <string>
#include <type_traits>

namespace jangada {

/// Prints `file:line: CHECK failed: what` to stderr and aborts.
[[noreturn]] void CheckFailed(const char* file, int line, const std::string& what);

namespace internal {

/// What `print` writes of `value`. Here alone streams are made: their header costs each file that
/// includes it half a second.
std::string ShowStreamed(void (*print)(std::ostream& out, const void* value), const void* value);

template <class T>
std::string Show(const T& value) {
  if constexpr (std::is_arithmetic_v<T>) {
    return std::to_string(value);
  } else if constexpr (requires(std::ostream& out) { out << value; }) {
    return ShowStreamed(
        [](std::ostream& out, const void* it) { out << *static_cast<const T*>(it); }, &value);
  } else {
    return "?";
  }
}

/// "text (a vs b)"
std::string ShowBoth(const char* text, const std::string& a, const std::string& b);

}  // namespace internal
}  // namespace jangada

#define CHECK(condition)                                      \
  do {                                                        \
    if (!(condition)) [[unlikely]]                            \
      ::jangada::CheckFailed(__FILE__, __LINE__, #condition); \
  } while (0)

/// CHECK with a sentence that tells the reader what the rule protects.
#define CHECK_MSG(condition, message)                                                       \
  do {                                                                                      \
    if (!(condition)) [[unlikely]]                                                          \
      ::jangada::CheckFailed(__FILE__, __LINE__, std::string(#condition ": ") + (message)); \
  } while (0)

#define JANGADA_CHECK_OP(a, b, op)                                                              \
  do {                                                                                          \
    const auto& check_a_ = (a);                                                                 \
    const auto& check_b_ = (b);                                                                 \
    if (!(check_a_ op check_b_)) [[unlikely]]                                                   \
      ::jangada::CheckFailed(                                                                   \
          __FILE__, __LINE__,                                                                   \
          ::jangada::internal::ShowBoth(#a " " #op " " #b, ::jangada::internal::Show(check_a_), \
                                        ::jangada::internal::Show(check_b_)));                  \
  } while (0)

#define CHECK_EQ(a, b) JANGADA_CHECK_OP(a, b, ==)
#define CHECK_NE(a, b) JANGADA_CHECK_OP(a, b, !=)
#define CHECK_LT(a, b) JANGADA_CHECK_OP(a, b, <)
#define CHECK_LE(a, b) JANGADA_CHECK_OP(a, b, <=)
#define CHECK_GT(a, b) JANGADA_CHECK_OP(a, b, >)
#define CHECK_GE(a, b) JANGADA_CHECK_OP(a, b, >=)

#ifdef NDEBUG
#define DCHECK(condition) \
  do {                    \
  } while (0)
#else
#define DCHECK(condition) CHECK(condition)
#endif
