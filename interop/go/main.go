// Command logins tries each login of a JSON file with franz-go. lab/logins.py defines the input and the output.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	krbclient "github.com/jcmturner/gokrb5/v8/client"
	krbconfig "github.com/jcmturner/gokrb5/v8/config"
	"github.com/jcmturner/gokrb5/v8/keytab"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/kerberos"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

type attempt struct {
	Name, Topic string
	Values      []string
	Login       login
}

type login struct {
	Bootstrap, Mechanism, User, Password string
	Jwt, Keytab, Service                 string
	Ca, Certificate                      string
	Delegated                            bool
}

type outcome struct {
	Name     string   `json:"name"`
	Received []string `json:"received,omitempty"`
	Error    string   `json:"error,omitempty"`
}

func main() {
	text, err := os.ReadFile(os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	var attempts []attempt
	if err := json.Unmarshal(text, &attempts); err != nil {
		log.Fatal(err)
	}
	for _, one := range attempts {
		received, err := roundTrip(one)
		result := outcome{Name: one.Name, Received: received}
		if err != nil {
			result.Error = err.Error()
		}
		if err := json.NewEncoder(os.Stdout).Encode(result); err != nil {
			log.Fatal(err)
		}
	}
}

func roundTrip(one attempt) ([]string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	options, err := one.Login.options()
	if err != nil {
		return nil, err
	}
	client, err := kgo.NewClient(append(options, kgo.ConsumerGroup(one.Name), kgo.ConsumeTopics(one.Topic))...)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	// A producer would retry a refused login until its deadline.
	if err := client.Ping(ctx); err != nil {
		return nil, err
	}
	var records []*kgo.Record
	for _, value := range one.Values {
		records = append(records, &kgo.Record{Topic: one.Topic, Value: []byte(value)})
	}
	if err := client.ProduceSync(ctx, records...).FirstErr(); err != nil {
		return nil, err
	}
	var received []string
	for len(received) < len(one.Values) {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return nil, err
		}
		for _, record := range fetches.Records() {
			if record.Offset >= records[0].Offset {
				received = append(received, string(record.Value))
			}
		}
	}
	return received, client.CommitUncommittedOffsets(ctx)
}

func (l login) options() ([]kgo.Opt, error) {
	options := []kgo.Opt{kgo.SeedBrokers(l.Bootstrap), kgo.FetchMaxWait(100 * time.Millisecond)}
	if l.Ca != "" {
		config, err := l.tls()
		if err != nil {
			return nil, err
		}
		options = append(options, kgo.DialTLSConfig(config))
	}
	if l.Mechanism != "" {
		mechanism, err := l.sasl()
		if err != nil {
			return nil, err
		}
		options = append(options, kgo.SASL(mechanism))
	}
	return options, nil
}

func (l login) tls() (*tls.Config, error) {
	ca, err := os.ReadFile(l.Ca)
	if err != nil {
		return nil, err
	}
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	if !config.RootCAs.AppendCertsFromPEM(ca) {
		return nil, errors.New("no certificate in " + l.Ca)
	}
	if l.Certificate != "" {
		pair, err := tls.LoadX509KeyPair(l.Certificate, l.Certificate)
		if err != nil {
			return nil, err
		}
		config.Certificates = []tls.Certificate{pair}
	}
	return config, nil
}

func (l login) sasl() (sasl.Mechanism, error) {
	switch l.Mechanism {
	case "PLAIN":
		return plain.Auth{User: l.User, Pass: l.Password}.AsMechanism(), nil
	case "SCRAM-SHA-256":
		return scram.Auth{User: l.User, Pass: l.Password, IsToken: l.Delegated}.AsSha256Mechanism(), nil
	case "SCRAM-SHA-512":
		return scram.Auth{User: l.User, Pass: l.Password, IsToken: l.Delegated}.AsSha512Mechanism(), nil
	case "OAUTHBEARER":
		token, err := os.ReadFile(l.Jwt)
		return oauth.Auth{Token: string(token)}.AsMechanism(), err
	case "GSSAPI":
		keys, err := keytab.Load(l.Keytab)
		if err != nil {
			return nil, err
		}
		config, err := krbconfig.Load(os.Getenv("KRB5_CONFIG"))
		if err != nil {
			return nil, err
		}
		user, realm, _ := strings.Cut(l.User, "@")
		client := krbclient.NewWithKeytab(user, realm, keys, config, krbclient.DisablePAFXFAST(true))
		return kerberos.Auth{Client: client, Service: l.Service, PersistAfterAuth: true}.AsMechanismWithClose(), nil
	}
	return nil, fmt.Errorf("unknown mechanism %s", l.Mechanism)
}
