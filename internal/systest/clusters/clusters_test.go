package clusters

import (
	"flag"
	"regexp"
	"slices"
	"sync"
	"testing"
)

var (
	directory = flag.String("dir", "", "empty directory for servers, programs and logs")
	selection = flag.String("case", "", "regular expression that selects cases")
)

func TestPromisesHoldOnClusters(t *testing.T) {
	if *directory == "" {
		t.Skip("run make test-clusters")
	}
	pattern, err := regexp.Compile("(?i)" + *selection)
	check(t, err)
	cases := slices.DeleteFunc(allCases(), func(c testCase) bool { return !pattern.MatchString(c.String()) })
	if len(cases) == 0 {
		t.Fatalf("CASE=%s selects no case, want some of %q", *selection, allCases())
	}
	shared := prepare(t, cases)
	results := make([]result, len(cases))
	for r, name := range []string{ordinary: "ordinary", large: "large", alone: "alone", last: "last"} {
		t.Run(name, func(t *testing.T) {
			for i, c := range cases {
				if c.round == round(r) {
					t.Run(c.String(), func(t *testing.T) {
						if c.round != alone {
							t.Parallel()
						}
						runCase(t, shared, c, &results[i])
					})
				}
			}
		})
	}
	text := table(cases, results)
	t.Log("\n" + text)
	if len(cases) == len(allCases()) && !t.Failed() {
		writeTable(t, text)
	}
}

// shared is what all cases use.
type shared struct {
	brokers servers
	kafka   string // addresses
	sqs     string // URL
	command string
	service string
	// starting lets one case at a time create its servers, so that the others get processor time.
	starting sync.Mutex
}

func prepare(t *testing.T, cases []testCase) *shared {
	s := &shared{brokers: newServers(t), command: build(t, root, "cmd/seambus"), service: build(t, root, servicePath)}
	for _, c := range cases {
		if c.transport == "Kafka" && s.kafka == "" {
			s.brokers.up("kafka-cluster")
			s.kafka = s.brokers.variable("kafka-cluster", "SEAMBUS_TEST_KAFKA_CLUSTER")
		}
		if c.onSQS() && s.sqs == "" {
			s.brokers.up("sqs")
			s.sqs = s.brokers.variable("sqs", "SEAMBUS_SQS_ENDPOINT")
		}
	}
	return s
}

func runCase(t *testing.T, s *shared, c testCase, r *result) {
	w := newWorld(t, s, c)
	w.startAll()
	w.awaitFlow()
	w.beginFault()
	c.cause(w)
	w.isBack()
	w.awaitFlow()
	w.endLoad()
	*r = w.judge()
	if c.watchers {
		w.judgeWatchers()
	}
	if !c.reusesIDs {
		w.verifyAndRepair(r)
	}
	if w.hasSaga() {
		w.judgeSaga()
	}
	w.stop(producer)
	w.stop(consumer)
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
