package stand

import (
	"context"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/seambus/seambus/bench/internal/frame"
)

// Versions returns the versions of the servers whose addresses are in environment variables.
func Versions(ctx context.Context) map[string]string {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	versions := make(map[string]string)
	for service, variable := range map[string]string{frame.Postgres: postgresVariable, frame.MariaDB: mysqlVariable} {
		if os.Getenv(variable) == "" {
			continue
		}
		if db, err := server(service); err == nil {
			var v string
			if db.QueryRowContext(ctx, "SELECT version()").Scan(&v) == nil {
				versions[service] = v
			}
			_ = db.Close()
		}
	}
	if os.Getenv(kafkaVariable) != "" {
		versions[frame.Kafka] = kafkaVersion(ctx)
	}
	return versions
}

func kafkaVersion(ctx context.Context) string {
	client, err := kgo.NewClient(kgo.SeedBrokers(os.Getenv(kafkaVariable)))
	if err != nil {
		return "unknown"
	}
	defer client.Close()
	versions, err := kadm.NewClient(client).ApiVersions(ctx)
	if err != nil {
		return "unknown"
	}
	guess := "unknown"
	versions.Each(func(v kadm.BrokerApiVersions) { guess = v.VersionGuess() + ", estimated from its protocol" })
	return guess
}
