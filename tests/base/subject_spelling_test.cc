#include "base/subject_spelling.h"

#include <gtest/gtest.h>

namespace jangada {
namespace {

TEST(MisspelledSubject, SubjectsOfBothSpellingsAndOtherNamesPass) {
  for (const char* name :
       {"", "alice", "*", "/", "a, b", "uid=bob, ou=people", "CN=a,OU=b c", R"(CN=a,O=A\, Inc.)",
        R"(CN=svc\=a)", "CN=svc = a", "CN=a+UID=7,DC=org", R"(CN=\ a\ )", R"(CN=a\\C)", R"(CN=a\)",
        "1.2.840.113549.1.9.1=#1603614062,CN=a"}) {
    EXPECT_EQ(MisspelledSubject(name), std::nullopt) << name;
  }
}

TEST(MisspelledSubject, WhatTheToolsPrintGetsItsProbableSpelling) {
  for (const char* name :
       {"CN=laptop, O=Example", "Owner: CN=laptop, O=Example", "O = Example, CN = laptop",
        "subject=O=Example, CN=laptop", "O=Example, CN=laptop", "/O=Example/CN=laptop"}) {
    EXPECT_TRUE(MisspelledSubject(name).value_or("").ends_with("probably 'CN=laptop,O=Example'"))
        << name;
  }
}

TEST(MisspelledSubject, OtherKeywordsQuotesAndEscapesGetNoGuess) {
  for (const char* name : {"EMAILADDRESS=a@b,CN=a", "CN=a,serialNumber=7", R"(CN=a,O="A, Inc.")",
                           "CN=a,O=A, Inc.", R"(L=S\C3\A3o)", "OID.2.5.4.97=x"}) {
    EXPECT_TRUE(MisspelledSubject(name).value_or("").ends_with("for that certificate")) << name;
  }
}

}  // namespace
}  // namespace jangada
