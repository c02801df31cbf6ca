package withbrokers_test

import (
	"strings"
	"testing"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/transport/kafka"
	"github.com/seambus/seambus/transport/sqs"
)

func TestNameThatExistsElsewhereIsNotTakenForAMisspelling(t *testing.T) {
	t.Parallel()
	for url, want := range map[string]string{
		"kafka://k1:9092?partitions=3": `did you mean "create.partitions"?`,
		"kafka://k1:9092?partitoner=x": `did you mean "partitioner"?`,
		"sql://main":                   `use one of kafka, sqs. Otherwise import "github.com/seambus/seambus/transport/sqllog"`,
		"sqz://eu-west-1":              `did you mean "sqs"?`,
	} {
		_, err := config.Parse("seambus.yaml", []byte("version: 1\ntransport: "+url), config.WithDrivers(kafka.Driver, sqs.Driver), config.WithEnvironment(nil))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", url, err, want)
		}
	}
}
