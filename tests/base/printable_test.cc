#include "base/printable.h"

#include <gtest/gtest.h>

namespace jangada {
namespace {

TEST(Printable, LettersStayAndWhatSteersATerminalIsSpelledOut) {
  EXPECT_EQ(Printable("S\u00e3o \\ \u65e5 \U0001F600"), "S\u00e3o \\ \u65e5 \U0001F600");
  EXPECT_EQ(Printable("\x1b[2J\r\n\t\x7f"), R"(\u001b[2J\r\n\t\u007f)");
  EXPECT_EQ(Printable("\xc2\x9b|\xe2\x80\xa8"), R"(\u009b|\u2028)");
  EXPECT_EQ(Printable("\x9b"), "\uFFFD");
  EXPECT_EQ(Printable("a\n\x07", "\n"), "a\n\\u0007");
}

}  // namespace
}  // namespace jangada
