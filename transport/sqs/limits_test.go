package sqs_test

import (
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	awssqs "github.com/aws/aws-sdk-go-v2/service/sqs"

	"github.com/seambus/seambus/transport/internal/limitstest"
	"github.com/seambus/seambus/transport/memory"
)

func TestStrictMemoryAcceptsWhatSQSAccepts(t *testing.T) {
	onEmulators(t, func(t *testing.T, name string, cfg aws.Config) {
		fills := "x\x00"
		if name != ministack {
			fills = "x" // fauxqs counts binary attributes in base64, and refuses what AWS takes
		}
		limitstest.Same(t, fresh(), fills, memory.New(memory.WithStrict(memory.SQS)), open(t, awssqs.NewFromConfig(cfg)))
	})
}
