package kafka_test

import (
	"errors"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/transport/kafka"
)

var mechanisms = map[string]func(user, password string) kafka.Option{
	"PLAIN": kafka.WithPlain, "SCRAM-SHA-256": kafka.WithSCRAM256, "SCRAM-SHA-512": kafka.WithSCRAM512,
}

// secured is a cluster with two users. admin has all rights, clerk only those that a test gives it.
type secured struct {
	*cluster
	guarded []string // addresses that need authentication
}

// eachSecured runs a test on a cluster in this process and on the real one.
func eachSecured(t *testing.T, test func(*testing.T, *secured)) {
	t.Helper()
	t.Run("fake", func(t *testing.T) {
		t.Parallel()
		test(t, fakeSecured(t))
	})
	t.Run("real", func(t *testing.T) {
		t.Parallel()
		test(t, &secured{needReal(t), []string{testlevel.Server(t, "SEAMBUS_TEST_KAFKA_SASL_BROKERS")}})
	})
}

func fakeSecured(t *testing.T) *secured {
	t.Helper()
	fake, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.GroupMinSessionTimeout(0), kfake.EnableSASL(), kfake.EnableACLs(),
		kfake.Superuser("PLAIN", "admin", "secret"), kfake.Superuser("SCRAM-SHA-256", "admin", "secret"),
		kfake.Superuser("SCRAM-SHA-512", "admin", "secret"), kfake.User("PLAIN", "clerk", "secret"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(fake.Close)
	admin, err := kgo.NewClient(kgo.SeedBrokers(fake.ListenAddrs()...), kgo.SASL(plain.Auth{User: "admin", Pass: "secret"}.AsMechanism()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(admin.Close)
	return &secured{&cluster{brokers: fake.ListenAddrs(), fake: fake, admin: kadm.NewClient(admin)}, fake.ListenAddrs()}
}

// allow gives clerk a right. It returns when the broker applies it, which may be after its answer.
func (c *secured) allow(t *testing.T, rule *kadm.ACLBuilder) {
	t.Helper()
	rule.Allow("User:clerk").AllowHosts("*").ResourcePatternType(kadm.ACLPatternLiteral)
	results, err := c.admin.CreateACLs(t.Context(), rule)
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range results {
		if r.Err != nil {
			t.Fatal(r.Err)
		}
	}
	await.Success(t, "the broker knows what it allows", func() error {
		known, err := c.admin.DescribeACLs(t.Context(), rule)
		if err != nil {
			return err
		}
		for _, k := range known {
			if k.Err != nil || len(k.Described) == 0 {
				return fmt.Errorf("%v %v: %w", k.Type, *k.Name, errors.Join(k.Err, errors.New("not yet")))
			}
		}
		return nil
	})
}
