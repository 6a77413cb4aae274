// TlsRecordLayer against OpenSSL's own records, in either role and with each cipher; and against
// records that OpenSSL would never send.
#include "server/net/tls_record_layer.h"

#include <gtest/gtest.h>
#include <openssl/ssl.h>

#include <memory>
#include <tuple>

#include "base/random.h"
#include "client/cli/cert/authority.h"
#include "tests/server/net/tls_records.h"

namespace jangada::server {
namespace {

using namespace std::string_literals;

/// One side of a connection, over memory.
class Side {
 public:
  Side(bool is_server, const char* suite) {
    static const client::cert::Identity identity =
        client::cert::Issue(client::cert::MakeAuthority().value(), {"node", "", {"localhost"}}, 1)
            .value();
    SSL_set_bio(ssl(), BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()));
    SSL_set_ciphersuites(ssl(), suite);
    SSL_use_certificate(ssl(), identity.certificate.get());
    SSL_use_PrivateKey(ssl(), identity.key.get());
    is_server ? SSL_set_accept_state(ssl()) : SSL_set_connect_state(ssl());
  }

  SSL* ssl() const { return ssl_.get(); }
  void Feed(const std::string& bytes) const {
    BIO_write(SSL_get_rbio(ssl()), bytes.data(), static_cast<int>(bytes.size()));
  }
  std::string Output() const {
    std::string bytes(BIO_ctrl_pending(SSL_get_wbio(ssl())), '\0');
    BIO_read(SSL_get_wbio(ssl()), bytes.data(), static_cast<int>(bytes.size()));
    return bytes;
  }
  std::string Write(const std::string& text) const {
    EXPECT_EQ(SSL_write(ssl(), text.data(), static_cast<int>(text.size())), std::ssize(text));
    return Output();
  }
  std::string Read(const std::string& records) const {
    Feed(records);
    std::string text;
    char part[4096];
    for (size_t size = 0; SSL_read_ex(ssl(), part, sizeof part, &size) == 1;)
      text.append(part, size);
    return text;
  }

 private:
  std::shared_ptr<SSL_CTX> context_{SSL_CTX_new(TLS_method()), SSL_CTX_free};
  std::shared_ptr<SSL> ssl_{SSL_new(context_.get()), SSL_free};
};

class WithOpenSsl : public ::testing::TestWithParam<std::tuple<bool, const char*>> {
 protected:
  /// What a server sends after its handshake, its tickets, is left for the record layer.
  std::optional<TrafficSecrets> Handshake() {
    CaptureTrafficSecrets(ours_.ssl());
    for (int flight = 0; flight < 4; ++flight) {
      if (SSL_is_init_finished(ours_.ssl()) == 0) ours_.Feed(theirs_.Output());
      SSL_do_handshake(ours_.ssl());
      theirs_.Feed(ours_.Output());
      SSL_do_handshake(theirs_.ssl());
    }
    EXPECT_EQ(SSL_is_init_finished(ours_.ssl()), 1);
    return TakeTrafficSecrets(ours_.ssl());
  }

  Side ours_{std::get<0>(GetParam()), std::get<1>(GetParam())};
  Side theirs_{!std::get<0>(GetParam()), std::get<1>(GetParam())};
};

INSTANTIATE_TEST_SUITE_P(RolesAndCiphers, WithOpenSsl,
                         ::testing::Combine(::testing::Bool(),
                                            ::testing::Values("TLS_AES_128_GCM_SHA256",
                                                              "TLS_AES_256_GCM_SHA384",
                                                              "TLS_CHACHA20_POLY1305_SHA256")));

TEST_P(WithOpenSsl, BytesPassBothWaysHoweverTheyAreCutOrPadded) {
  TlsRecordLayer records(Handshake().value());
  Random random(1);
  for (const size_t padding : {0, 512}) {
    SSL_set_block_padding(theirs_.ssl(), padding);
    for (const size_t size : {1, 2, 17, 16'383, 16'384, 16'385, 32'768, 100'000}) {
      std::string text(size, '\0');  // the last byte looks like padding
      for (size_t i = 0; i + 1 < size; ++i) text[i] = static_cast<char>(random.Next());
      for (const size_t cut : {1, 7, 5000, 1 << 20}) {
        ASSERT_TRUE(theirs_.Read(SealInPieces(records, text, cut)) == text) << size << " " << cut;
        ASSERT_TRUE(OpenInPieces(records, theirs_.Write(text), cut) == text) << size << " " << cut;
      }
    }
  }
}

TEST_P(WithOpenSsl, RecordNumbersCarry) {
  TlsRecordLayer records(Handshake().value());
  for (int i = 0; i < 66'000; ++i) ASSERT_EQ(theirs_.Read(SealInPieces(records, "a")), "a");
}

TEST_P(WithOpenSsl, AKeyUpdateIsFollowedAndAnsweredIfItAsks) {
  TlsRecordLayer records(Handshake().value());
  for (const int kind : {SSL_KEY_UPDATE_REQUESTED, SSL_KEY_UPDATE_NOT_REQUESTED}) {
    ASSERT_EQ(SSL_key_update(theirs_.ssl(), kind), 1);
    EXPECT_EQ(OpenInPieces(records, theirs_.Write("new")), "new");
    const std::string answer = SealInPieces(records, "a");
    EXPECT_EQ(answer.size(), kind == SSL_KEY_UPDATE_REQUESTED ? 27U + 23 : 23U);
    EXPECT_EQ(theirs_.Read(answer), "a");
  }
}

TEST_P(WithOpenSsl, AKeyIsReplacedAtItsLimit) {
  TlsRecordLayer records(Handshake().value(), /*records_per_key=*/3);
  std::string sent;
  for (int i = 0; i < 10; ++i) sent += SealInPieces(records, "a");
  EXPECT_EQ(sent.size(), 3U * 27 + 10 * 23);
  EXPECT_EQ(theirs_.Read(sent), std::string(10, 'a'));
}

TEST_P(WithOpenSsl, BothSidesCloseInOrder) {
  TlsRecordLayer records(Handshake().value());
  const std::string last = theirs_.Write("last");
  SSL_shutdown(theirs_.ssl());
  EXPECT_EQ(OpenInPieces(records, last + theirs_.Output()), "last");
  EXPECT_TRUE(records.ended() && !records.failed());
  theirs_.Feed(records.SealAlert());
  EXPECT_EQ(SSL_shutdown(theirs_.ssl()), 1);
}

TEST_P(WithOpenSsl, SecretsAreTakenOnce) {
  EXPECT_TRUE(Handshake());
  EXPECT_FALSE(TakeTrafficSecrets(ours_.ssl()));
}

TEST_P(WithOpenSsl, Tls12StaysWithOpenSsl) {
  SSL_set_max_proto_version(theirs_.ssl(), TLS1_2_VERSION);
  EXPECT_FALSE(Handshake());
  EXPECT_EQ(ours_.Read(theirs_.Write("old")), "old");
}

TEST_P(WithOpenSsl, ShortFragmentsStayWithOpenSsl) {
  SSL_set_tlsext_max_fragment_length((std::get<0>(GetParam()) ? theirs_ : ours_).ssl(),
                                     TLSEXT_max_fragment_length_512);
  EXPECT_FALSE(Handshake());
}

TEST(TlsRecordLayerTest, NoChangedBitPasses) {
  TrafficKey sender(TestSecrets().receiving);
  const std::string record = RawRecord(sender, "payment\x17");
  for (size_t bit = 0; bit < 8 * record.size(); ++bit) {
    std::string changed = record + std::string(17'000, 'x');  // a length may have grown
    changed[bit / 8] = static_cast<char>(changed[bit / 8] ^ (1 << bit % 8));
    TlsRecordLayer records(TestSecrets());
    EXPECT_EQ(OpenInPieces(records, changed), "") << bit;
    EXPECT_TRUE(records.failed()) << bit;
    EXPECT_EQ(OpenInPieces(records, record), "") << bit;
  }
}

TEST(TlsRecordLayerTest, ARepeatedOrSkippedRecordEndsTheStream) {
  TrafficKey sender(TestSecrets().receiving);
  const std::string first = RawRecord(sender, "1\x17");
  const std::string second = RawRecord(sender, "2\x17");
  for (const std::string& wrong : {first, RawRecord(sender, "3\x17")}) {
    TlsRecordLayer records(TestSecrets());
    EXPECT_EQ(OpenInPieces(records, first + wrong + second), "1");
    EXPECT_TRUE(records.failed());
  }
}

TEST(TlsRecordLayerTest, AuthenticRecordsThatBreakTheProtocolEndTheStream) {
  const std::vector<std::string> streams[] = {
      {""},                       // no content type
      {"\0\0\0"s},                // padding alone
      {"\1\x14"},                 // change_cipher_spec
      {"\x16"},                   // an empty handshake record
      {"\1\x15"},                 // half an alert
      {"\4\0\0\0\x16"s},          // a ticket from a client
      {"\x18\0\0\1\2\x16"s},      // a KeyUpdate of an unknown kind
      {"\x18\0\0\0\x16"s},        // or without a body
      {"\x18\0\0\1\0\x18\x16"s},  // or with more behind it
      {"\x18\0\x16"s},            // or with data in its middle
      {std::string(16'385, 'x') + "\x17"},
      std::vector(TlsRecordLayer::kMaxRecordsWithoutData + 1, "\x17"s)};
  for (const auto& stream : streams) {
    TrafficKey sender(TestSecrets().receiving);
    std::string sent;
    for (const std::string& inner : stream) sent += RawRecord(sender, inner);
    TlsRecordLayer records(TestSecrets());
    EXPECT_EQ(OpenInPieces(records, sent + RawRecord(sender, "x\x17")), "") << &stream - streams;
    EXPECT_TRUE(records.failed()) << &stream - streams;
  }
}

TEST(TlsRecordLayerTest, AFatalAlertIsNamedAndNotAnswered) {
  TrafficKey sender(TestSecrets().receiving);
  TlsRecordLayer records(TestSecrets());
  OpenInPieces(records, RawRecord(sender, "\2\x14\x15"));
  EXPECT_EQ(records.DescribeEnd(), "the peer sent a TLS alert: bad record mac");
  EXPECT_EQ(records.SealAlert(), "");
}

TEST(TlsRecordLayerTest, HandshakeMessagesMaySpanRecords) {
  TrafficKey sender(TestSecrets().receiving);
  std::string sent;
  for (const char byte : "\4\0\0\2xy\x18\0\0\1\0"s) sent += RawRecord(sender, byte + "\x16"s);
  sender.Update();
  TlsRecordLayer records(TestSecrets(/*is_server=*/false));
  EXPECT_EQ(OpenInPieces(records, sent + RawRecord(sender, "x\x17")), "x");
}

}  // namespace
}  // namespace jangada::server
