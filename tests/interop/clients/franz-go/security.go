// franz-go against a closed cluster: see tests/interop/secured.py.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"os"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	saslplain "github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
	"golang.org/x/oauth2/clientcredentials"
)

func tlsConfig() *tls.Config {
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	check(config.RootCAs.AppendCertsFromPEM(must(os.ReadFile(os.Getenv("CA_FILE")))), "CA_FILE has no certificate")
	if certificate := os.Getenv("CERT_FILE"); certificate != "" {
		config.Certificates = []tls.Certificate{must(tls.LoadX509KeyPair(certificate, os.Getenv("KEY_FILE")))}
	}
	return config
}

// See tests/interop/oidc.py. The source keeps a token until shortly before it expires.
func bearer() sasl.Mechanism {
	config := clientcredentials.Config{TokenURL: os.Getenv("TOKEN_URL"), ClientID: os.Getenv("JANGADA_OIDC_CLIENT_ID"),
		ClientSecret: string(must(os.ReadFile(os.Getenv("JANGADA_OIDC_CLIENT_SECRET_FILE"))))}
	source := config.TokenSource(context.Background())
	return oauth.Oauth(func(context.Context) (oauth.Auth, error) {
		token, err := source.Token()
		if err != nil {
			return oauth.Auth{}, err
		}
		return oauth.Auth{Token: token.AccessToken}, nil
	})
}

func security() (options []kgo.Opt) {
	if os.Getenv("CA_FILE") != "" {
		options = append(options, kgo.DialTLSConfig(tlsConfig()))
	}
	user, password := os.Getenv("SASL_USER"), os.Getenv("SASL_PASSWORD")
	switch os.Getenv("SASL_MECHANISM") {
	case "OAUTHBEARER":
		options = append(options, kgo.SASL(bearer()))
	case "PLAIN":
		options = append(options, kgo.SASL(saslplain.Auth{User: user, Pass: password}.AsMechanism()))
	case "SCRAM-SHA-256":
		options = append(options, kgo.SASL(scram.Auth{User: user, Pass: password}.AsSha256Mechanism()))
	case "SCRAM-SHA-512":
		options = append(options, kgo.SASL(scram.Auth{User: user, Pass: password}.AsSha512Mechanism()))
	}
	return options
}

func send() {
	err := client().Ping(patient) // a producer would try a wrong password again and again
	check(err == nil, "%v", err)
	produce(plain(0, 100))
}

func receive() {
	reader := client(kgo.ConsumerGroup(os.Getenv("GROUP")), kgo.ConsumeTopics(topic), kgo.DisableAutoCommit())
	defer reader.Close()
	checkSame(take(reader, 100), plain(0, 100))
	err := reader.CommitUncommittedOffsets(patient)
	check(err == nil, "%v", err)
}
