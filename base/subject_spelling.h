// Recognises a certificate's subject that was pasted from keytool or openssl. Their spellings
// differ from that of base/x509.h, so a rule that holds one matches nobody. It cannot be mended
// silently: the two tools print the attributes in opposite orders, in text that can look alike.
// Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace jangada {

/// A sentence without a full stop that says how to write `name`. nullopt: it is spelled as subjects
/// are, or is no subject.
std::optional<std::string> MisspelledSubject(std::string_view name);

}  // namespace jangada
