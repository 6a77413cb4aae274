// sarama against a closed cluster: see tests/interop/secured.py.
package main

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"os"

	"github.com/IBM/sarama"
	"github.com/xdg-go/scram"
)

func tlsConfig() *tls.Config {
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	check(config.RootCAs.AppendCertsFromPEM(must(os.ReadFile(os.Getenv("CA_FILE")))), "CA_FILE has no certificate")
	if certificate := os.Getenv("CERT_FILE"); certificate != "" {
		config.Certificates = []tls.Certificate{must(tls.LoadX509KeyPair(certificate, os.Getenv("KEY_FILE")))}
	}
	return config
}

// sarama leaves SCRAM itself to a library of the program's choice.
type conversation struct {
	*scram.ClientConversation
	hash scram.HashGeneratorFcn
}

func (one *conversation) Begin(user, password, authorizeAs string) error {
	one.ClientConversation = must(one.hash.NewClient(user, password, authorizeAs)).NewConversation()
	return nil
}

func secure(config *sarama.Config) {
	if os.Getenv("CA_FILE") != "" {
		config.Net.TLS.Enable, config.Net.TLS.Config = true, tlsConfig()
	}
	if mechanism := os.Getenv("SASL_MECHANISM"); mechanism != "" {
		hashes := map[string]scram.HashGeneratorFcn{"SCRAM-SHA-256": scram.SHA256, "SCRAM-SHA-512": scram.SHA512}
		sasl := &config.Net.SASL
		sasl.Enable, sasl.Mechanism = true, sarama.SASLMechanism(mechanism)
		sasl.User, sasl.Password = os.Getenv("SASL_USER"), os.Getenv("SASL_PASSWORD")
		sasl.SCRAMClientGeneratorFunc = func() sarama.SCRAMClient { return &conversation{hash: hashes[mechanism]} }
	}
}

func send() { produce(plain(0, 100), settings()) }

func receive() { checkSame(inGroup(os.Getenv("GROUP"), 100), plain(0, 100)) }

// A group goes on after a refused fetch, and only reports it.
func endAtRefusal(group sarama.ConsumerGroup) {
	for err := range group.Errors() {
		check(!errors.Is(err, sarama.ErrTopicAuthorizationFailed), "%v", err)
	}
}
