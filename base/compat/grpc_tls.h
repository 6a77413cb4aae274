// gRPC's experimental TLS options. Newer versions take one provider for the identity and one for
// the roots, and deprecate the calls of older ones. Any thread.
#pragma once

#include <grpcpp/security/tls_credentials_options.h>

#include <memory>

namespace jangada::compat {

using CertificateProvider = std::shared_ptr<grpc::experimental::CertificateProviderInterface>;

template <class Options>
concept HasSeparateProviders = requires(Options options, CertificateProvider provider) {
  options.set_identity_certificate_provider(provider);
};

/// A dialer that takes its identity and its roots from `provider`.
template <class Options = grpc::experimental::TlsChannelCredentialsOptions>
Options DialerTlsOptions(const CertificateProvider& provider) {
  Options options;
  if constexpr (HasSeparateProviders<Options>) {
    options.set_identity_certificate_provider(provider);
    options.set_root_certificate_provider(provider);
  } else {
    options.set_certificate_provider(provider);
    options.watch_identity_key_cert_pairs();
    options.watch_root_certs();
  }
  return options;
}

/// A server that takes its identity from `provider`, which must not be null.
template <class Options = grpc::experimental::TlsServerCredentialsOptions>
Options ServerTlsOptions(const CertificateProvider& provider) {
  if constexpr (HasSeparateProviders<Options>) {
    return Options::Create(provider).value();
  } else {
    Options options(provider);
    options.watch_identity_key_cert_pairs();
    return options;
  }
}

}  // namespace jangada::compat
