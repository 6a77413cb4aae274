#include "base/x509.h"

#include <fcntl.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <ctime>
#include <system_error>
#include <utility>

#include "base/dates.h"
#include "base/text.h"
#include "base/text_file.h"

namespace jangada::x509 {
namespace {

constexpr off_t kMaxFileBytes = 1 << 20;
/// 112 bits: RSA from 2048 bits on, no SHA-1.
constexpr int kSecurityLevel = 2;

using Bio = std::unique_ptr<BIO, decltype(&BIO_free)>;

Bio Reader(std::string_view text) {
  return {BIO_new_mem_buf(text.empty() ? "" : text.data(), static_cast<int>(text.size())),
          BIO_free};
}
Bio Writer() { return {BIO_new(BIO_s_mem()), BIO_free}; }

std::string Written(const Bio& bio) {
  std::string text(BIO_ctrl_pending(bio.get()), '\0');
  BIO_read(bio.get(), text.data(), static_cast<int>(text.size()));
  return text;
}

/// An error that stays in the thread's queue would fail the next read of any TLS connection.
Error Invalid(std::string sentence) {
  ERR_clear_error();
  return {ErrorCode::kInvalidArgument, std::move(sentence)};
}

/// Without this callback OpenSSL asks on the terminal. `asked` is null or a bool.
int NoPassphrase(char*, int, int, void* asked) {
  if (asked != nullptr) *static_cast<bool*>(asked) = true;
  return -1;
}

/// After a read that failed: true if it only found no further block.
bool ReachedEnd() {
  const bool at_end = ERR_GET_REASON(ERR_peek_last_error()) == PEM_R_NO_START_LINE;
  ERR_clear_error();
  return at_end;
}

/// OpenSSL silently skips a block that does not begin on a line of its own. A file would then lose
/// an authority or an intermediate, so the blocks that it reads are counted.
Status CheckBlocks(std::string_view bytes, const std::string& source) {
  if (bytes.find('\0') != std::string_view::npos) {
    return Invalid(
        source +
        " is not PEM text; convert DER, PKCS#12 and JKS files to PEM, and save UTF-16 as UTF-8");
  }
  int64_t unread = std::ranges::count_if(SplitIntoViews(bytes, '\n'), [](std::string_view line) {
    return line.find("-----BEGIN") < line.find('#');
  });
  const Bio in = Reader(bytes);
  char *label = nullptr, *header = nullptr;
  unsigned char* data = nullptr;
  for (long size = 0; PEM_read_bio(in.get(), &label, &header, &data, &size) == 1; --unread) {
    OPENSSL_free(label);
    OPENSSL_free(header);
    OPENSSL_clear_free(data, static_cast<size_t>(size));
  }
  if (ReachedEnd() && unread <= 0) return {};
  if (bytes.find(kByteOrderMark, 1) != std::string_view::npos) {
    return Invalid(source + " has a byte order mark where two files were joined; remove it");
  }
  return Invalid(source +
                 " has a PEM block that is cut off, indented, or has missing or extra line ends; "
                 "copy it again");
}

int64_t Seconds(const ASN1_TIME* time) {
  std::tm parts{};
  return ASN1_TIME_to_tm(time, &parts) == 1 ? timegm(&parts) : 0;
}

/// Null: RFC 2253 has no keyword for the attribute.
const char* KeywordOf(int attribute) {
  switch (attribute) {
    case NID_commonName: return "CN";
    case NID_localityName: return "L";
    case NID_stateOrProvinceName: return "ST";
    case NID_organizationName: return "O";
    case NID_organizationalUnitName: return "OU";
    case NID_countryName: return "C";
    case NID_streetAddress: return "STREET";
    case NID_domainComponent: return "DC";
    case NID_userId: return "UID";
    default: return nullptr;
  }
}

enum class Spelling : uint8_t { kJava, kFormer };

/// Java writes strings of other types in hexadecimal.
bool IsTextInJava(const ASN1_STRING* value) {
  const int type = ASN1_STRING_type(value);
  return type == V_ASN1_UTF8STRING || type == V_ASN1_PRINTABLESTRING || type == V_ASN1_IA5STRING ||
         type == V_ASN1_T61STRING || type == V_ASN1_BMPSTRING || type == V_ASN1_GENERALSTRING;
}

/// Beyond what OpenSSL has escaped in `value`, Java escapes each `=` and `#`, and all blanks at
/// either end.
std::string EscapedAsInJava(std::string_view value) {
  std::vector<std::string> letters;
  for (size_t i = 0; i < value.size(); ++i) {
    const bool escaped = value[i] == '\\' && i + 1 < value.size();
    const char letter = value[escaped ? ++i : i];
    const bool needs_escape = letter != ' ' && (escaped || letter == '=' || letter == '#');
    letters.push_back(std::string(needs_escape ? "\\" : "") + letter);
  }
  for (auto it = letters.begin(); it != letters.end() && *it == " "; ++it) *it = "\\ ";
  for (auto it = letters.rbegin(); it != letters.rend() && *it == " "; ++it) *it = "\\ ";
  return Joined(letters, "");
}

std::string AttributeText(const X509_NAME_ENTRY* entry, Spelling spelling) {
  const ASN1_OBJECT* type = X509_NAME_ENTRY_get_object(entry);
  const ASN1_STRING* value = X509_NAME_ENTRY_get_data(entry);
  const Bio out = Writer();
  const char* keyword = KeywordOf(OBJ_obj2nid(type));
  if (keyword != nullptr && (spelling == Spelling::kFormer || IsTextInJava(value))) {
    ASN1_STRING_print_ex(out.get(), value, ASN1_STRFLGS_RFC2253 & ~ASN1_STRFLGS_ESC_MSB);
    const std::string text = Written(out);
    return std::string(keyword) + "=" +
           (spelling == Spelling::kJava ? EscapedAsInJava(text) : text);
  }
  char oid[128] = {};
  OBJ_obj2txt(oid, sizeof oid, type, /*no_name=*/1);
  ASN1_STRING_print_ex(out.get(), value, ASN1_STRFLGS_DUMP_ALL | ASN1_STRFLGS_DUMP_DER);
  return std::string(keyword == nullptr ? oid : keyword) + "=" + LowerCase(Written(out));
}

std::string NameText(const X509_NAME* name, Spelling spelling = Spelling::kJava) {
  std::vector<std::string> sets;
  int previous_set = -1;
  for (int i = X509_NAME_entry_count(name) - 1; i >= 0; --i) {
    const X509_NAME_ENTRY* entry = X509_NAME_get_entry(name, i);
    const std::string attribute = AttributeText(entry, spelling);
    if (std::exchange(previous_set, X509_NAME_ENTRY_set(entry)) != X509_NAME_ENTRY_set(entry)) {
      sets.push_back(attribute);
    } else if (spelling == Spelling::kJava) {
      sets.back().insert(0, attribute + "+");
    } else {
      sets.back() += "+" + attribute;
    }
  }
  return Joined(sets, ",");
}

std::string Named(const X509* certificate) {
  const std::string subject = Subject(certificate);
  return subject.empty() ? "the certificate with an empty subject"
                         : "the certificate '" + subject + "'";
}

}  // namespace

Result<std::string> ReadFile(const std::string& path) {
  const auto unreadable = [&path](int error) {
    return Invalid("cannot read " + path + ": " + std::generic_category().message(error) +
                   (error == EACCES ? "; give it to the user who runs this program" : ""));
  };
  const int fd = open(path.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC);  // a pipe must not block
  if (fd < 0) return unreadable(errno);
  struct stat file{};
  const bool fits = fstat(fd, &file) == 0 && S_ISREG(file.st_mode) && file.st_size <= kMaxFileBytes;
  std::string bytes(fits ? static_cast<size_t>(file.st_size) : 0, '\0');
  const ssize_t got = read(fd, bytes.data(), bytes.size());
  const int error = errno;
  close(fd);
  if (!fits) return Invalid(path + " is not a regular file of at most 1 MiB; name a PEM file");
  if (got < 0) return unreadable(error);
  bytes.resize(static_cast<size_t>(got));
  return bytes;
}

Result<Certificates> ParseCertificates(std::string_view bytes, const std::string& source) {
  TRY(CheckBlocks(bytes, source));
  const Bio in = Reader(bytes);
  Certificates certificates;
  while (X509* read = PEM_read_bio_X509_AUX(in.get(), nullptr, NoPassphrase, nullptr)) {
    certificates.emplace_back(read, X509_free);
  }
  if (!ReachedEnd()) return Invalid(source + " holds a damaged certificate; copy it again");
  if (!certificates.empty()) return certificates;
  return Invalid(source + " holds no certificate; name a PEM file with BEGIN CERTIFICATE in it");
}

Result<PrivateKey> ParsePrivateKey(std::string_view bytes, const std::string& source) {
  TRY(CheckBlocks(bytes, source));
  bool is_encrypted = false;
  EVP_PKEY* key =
      PEM_read_bio_PrivateKey(Reader(bytes).get(), nullptr, NoPassphrase, &is_encrypted);
  ERR_clear_error();
  if (key != nullptr) return PrivateKey(key, EVP_PKEY_free);
  if (is_encrypted) {
    return Invalid(source + " needs a passphrase; `openssl pkey` writes the key without one");
  }
  if (bytes.find("PRIVATE KEY-----") != std::string_view::npos) {
    return Invalid(source + " holds a damaged private key; copy it again");
  }
  return Invalid(source + " holds no private key; name a PEM file with BEGIN PRIVATE KEY in it");
}

std::string ToPem(const Certificates& certificates) {
  const Bio out = Writer();
  for (const Certificate& one : certificates) CHECK(PEM_write_bio_X509(out.get(), one.get()) == 1);
  return Written(out);
}

std::string ToPem(const PrivateKey& key) {
  const Bio out = Writer();
  CHECK(PEM_write_bio_PKCS8PrivateKey(out.get(), key.get(), nullptr, nullptr, 0, nullptr,
                                      nullptr) == 1);
  return Written(out);
}

std::string Subject(const X509* certificate) {
  return NameText(X509_get_subject_name(certificate));
}

std::string FormerSubject(const X509* certificate) {
  return NameText(X509_get_subject_name(certificate), Spelling::kFormer);
}

int64_t NotAfter(const X509* certificate) { return Seconds(X509_get0_notAfter(certificate)); }

std::string FormatTime(int64_t seconds) {
  return FormatUtc("%Y-%m-%d %H:%M:%S UTC", seconds * 1000);
}

Status CheckDates(const X509* certificate) {
  const int64_t now = std::time(nullptr);
  if (const int64_t end = NotAfter(certificate); now >= end) {
    return Invalid(Named(certificate) + " expired on " + FormatTime(end) + "; renew it");
  }
  if (const int64_t begin = Seconds(X509_get0_notBefore(certificate)); now < begin) {
    return Invalid(Named(certificate) + " is not valid before " + FormatTime(begin) +
                   "; check this machine's clock");
  }
  return {};
}

bool IsKeyOf(const X509* certificate, const PrivateKey& key) {
  const bool matches = X509_check_private_key(certificate, key.get()) == 1;
  ERR_clear_error();
  return matches;
}

Certificates InOrder(Certificates chain, const PrivateKey& key) {
  auto next =
      std::ranges::find_if(chain, [&key](const auto& one) { return IsKeyOf(one.get(), key); });
  for (auto place = chain.begin(); next != chain.end(); ++place) {
    std::rotate(place, next, next + 1);
    next = std::find_if(place + 1, chain.end(), [place](const Certificate& one) {
      return X509_check_issued(one.get(), place->get()) == X509_V_OK;
    });
  }
  ERR_clear_error();
  return chain;
}

std::string DescribeFailure(X509_STORE_CTX* verification) {
  const int error = X509_STORE_CTX_get_error(verification);
  const X509* at_fault = X509_STORE_CTX_get_current_cert(verification);
  if (at_fault == nullptr) at_fault = X509_STORE_CTX_get0_cert(verification);
  switch (error) {
    case X509_V_ERR_CERT_HAS_EXPIRED:
    case X509_V_ERR_CERT_NOT_YET_VALID:
      if (const Status dates = CheckDates(at_fault); !dates.ok()) return dates.error().message;
      break;
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
    case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
    case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
      return Named(X509_STORE_CTX_get0_cert(verification)) + " comes from the authority '" +
             NameText(X509_get_issuer_name(at_fault)) + "', which is not trusted";
    case X509_V_ERR_INVALID_PURPOSE:
      return Named(at_fault) +
             " has the wrong key usage; a client needs clientAuth, a node serverAuth too";
    default: break;
  }
  return Named(at_fault) + " is not valid: " + X509_verify_cert_error_string(error);
}

TrustStore::TrustStore(const Certificates& authorities)
    : store_(X509_STORE_new(), X509_STORE_free) {
  for (const Certificate& one : authorities) CHECK(X509_STORE_add_cert(get(), one.get()) == 1);
  X509_STORE_set_flags(get(), X509_V_FLAG_PARTIAL_CHAIN);
  X509_VERIFY_PARAM_set_auth_level(X509_STORE_get0_param(get()), kSecurityLevel);
}

Result<Certificates> TrustStore::Verify(const Certificates& chain, Role role) const {
  CHECK(!chain.empty());
  const std::shared_ptr<STACK_OF(X509)> untrusted(sk_X509_new_null(),
                                                  [](STACK_OF(X509) * all) { sk_X509_free(all); });
  for (const Certificate& one : chain) sk_X509_push(untrusted.get(), one.get());
  const std::shared_ptr<X509_STORE_CTX> check(X509_STORE_CTX_new(), X509_STORE_CTX_free);
  CHECK(X509_STORE_CTX_init(check.get(), get(), chain.front().get(), untrusted.get()) == 1);
  X509_STORE_CTX_set_default(check.get(), role == Role::kServer ? "ssl_server" : "ssl_client");
  if (X509_verify_cert(check.get()) != 1) return Invalid(DescribeFailure(check.get()));
  Certificates path;
  const STACK_OF(X509)* found = X509_STORE_CTX_get0_chain(check.get());
  for (int i = 0; i < sk_X509_num(found); ++i) {
    X509_up_ref(sk_X509_value(found, i));
    path.emplace_back(sk_X509_value(found, i), X509_free);
  }
  return path;
}

}  // namespace jangada::x509
