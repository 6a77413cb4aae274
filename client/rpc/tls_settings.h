// TlsSettings: the contents of the files that SecurityOptions names. They are checked before gRPC
// gets them, because gRPC would report only that a handshake failed. Any thread; reads files.
#pragma once

#include <string>

#include "base/result.h"
#include "jangada/options.h"

namespace jangada::client {

struct TlsSettings {
  bool enabled = false;
  std::string authorities = {};  // PEM; empty: the system's
  std::string certificate = {};  // PEM, with its chain; empty: none
  std::string key = {};          // PEM
  std::string server_name = {};

  friend bool operator==(const TlsSettings&, const TlsSettings&) = default;
};

bool UsesTls(const SecurityOptions& options);

/// kInvalidArgument: a file is unusable. kPermissionDenied: the certificate is outside its dates.
Result<TlsSettings> LoadTlsSettings(const SecurityOptions& options);

}  // namespace jangada::client
