// Passes a sentence to ClientOptions::on_warning, or to stderr. Any thread.
#pragma once

#include <cstdio>
#include <string>

#include "base/printable.h"
#include "jangada/options.h"

namespace jangada::client {

inline void GiveWarning(const ClientOptions& options, const std::string& sentence) {
  if (options.on_warning) return options.on_warning(sentence);
  (void)std::fputs(("jangada: warning: " + Printable(sentence) + "\n").c_str(), stderr);
}

}  // namespace jangada::client
