package watermillkafka

import (
	"context"
	"crypto/tls"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/seambus/seambus/transport"
)

// SASLSettings configures SASL authentication. For other mechanisms, use [Settings.Sarama].
type SASLSettings struct {
	Mechanism string           `config:"mechanism,required" enum:"plain|scram256|scram512" doc:"SASL mechanism."`
	User      string           `config:"user,user,required" doc:"The user's name."`
	Password  transport.Secret `config:"password,password,required" doc:"The password."`
}

// sendsClearText reports whether a login would send its password or token without TLS, also after the
// changes of Sarama.
func (s *Settings) sendsClearText() bool {
	c := sarama.NewConfig()
	if s.TLS != nil {
		c.Net.TLS.Enable, c.Net.TLS.Config = true, new(tls.Config) // Sarama may change its fields
	}
	s.applyLoginAndSarama(c)
	login := &c.Net.SASL
	sendsSecret := login.Mechanism == "" || login.Mechanism == sarama.SASLTypePlaintext || login.Mechanism == sarama.SASLTypeOAuth
	return login.Enable && sendsSecret && !c.Net.TLS.Enable
}

func (s *Settings) applyLoginAndSarama(c *sarama.Config) {
	if s.SASL != nil {
		s.SASL.apply(c)
	}
	if s.Sarama != nil {
		s.Sarama(c)
	}
}

func (s *SASLSettings) apply(c *sarama.Config) {
	to := &c.Net.SASL
	to.Enable, to.User, to.Password = true, s.User, s.Password.Reveal()
	hash := scram.Auth.AsSha256Mechanism
	switch s.Mechanism {
	case "plain":
		to.Mechanism = sarama.SASLTypePlaintext
	case "scram256":
		to.Mechanism = sarama.SASLTypeSCRAMSHA256
	case "scram512":
		to.Mechanism, hash = sarama.SASLTypeSCRAMSHA512, scram.Auth.AsSha512Mechanism
	default:
		to.Mechanism = "unknown" // sarama refuses it; an empty one would mean plain
	}
	to.SCRAMClientGeneratorFunc = func() sarama.SCRAMClient { return &scramClient{hash: hash} }
}

// scramClient gives sarama the SCRAM of franz-go, because sarama has no implementation.
type scramClient struct {
	hash    func(scram.Auth) sasl.Mechanism
	session sasl.Session
	first   []byte
	done    bool
}

func (c *scramClient) Begin(user, password, zid string) (err error) {
	c.session, c.first, err = c.hash(scram.Auth{User: user, Pass: password, Zid: zid}).Authenticate(context.Background(), "")
	return err
}

func (c *scramClient) Step(challenge string) (_ string, err error) {
	response := c.first
	if c.first = nil; response == nil {
		c.done, response, err = c.session.Challenge([]byte(challenge))
	}
	return string(response), err
}

func (c *scramClient) Done() bool { return c.done }
