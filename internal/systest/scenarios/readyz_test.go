package scenarios_test

import (
	"net/http"
	"regexp"
	"strings"
	"testing"
)

// A probe gives each part less than a second. If one has not answered by then, the probe has seen only that the
// machine is slow. The answer has no reasons. The log has one when a part begins to have a problem.
var (
	foundProblem = regexp.MustCompile(`.* msg="health check found a problem".*`)
	lateAnswer   = regexp.MustCompile(`found a problem" .* error=".*(health check timed out|context deadline exceeded|i/o timeout|not subscribed yet: .*: no answer)" blocks=`)
	warning      = regexp.MustCompile(`.* level=(WARN|ERROR).*`)
)

// wantHealthy asks /readyz until it says ok. It fails at once if a problem has begun with another reason than a late answer.
func (w *world) wantHealthy(p *process) {
	w.t.Helper()
	w.await("/readyz of process "+p.name+" says ok", func() bool {
		code, body := p.readiness()
		if line := firstFinding(foundProblem, p.logs()); line != "" {
			w.t.Fatalf("/readyz of process %s: %d %s\n%s", p.name, code, body, line)
		}
		return code == http.StatusOK && strings.Contains(body, `"status":"ok"`)
	})
}

// firstFinding returns the first line that matches, and is not about a part that was late for a probe.
func firstFinding(lines *regexp.Regexp, log string) string {
	for _, line := range lines.FindAllString(log, -1) {
		if !lateAnswer.MatchString(line) {
			return line
		}
	}
	return ""
}

func TestOnlyALateAnswerToAProbeIsNoFinding(t *testing.T) {
	t.Parallel()
	const probe = `time=0 level=WARN msg="health check found a problem" part="transport kafka" `
	for line, finding := range map[string]bool{
		probe + `error="health check timed out" blocks=false`:                                   false,
		probe + `error="kafka: no broker is reachable: context deadline exceeded" blocks=false`: false,
		probe + `error="kafka: no broker is reachable: connection refused" blocks=false`:        true,
		probe + `error="not subscribed yet: broker unavailable: no answer" blocks=false`:        false,
		probe + `error="not subscribed yet: broker unavailable: refused" blocks=false`:          true,
		probe + `error="the pool is full, so the check got none in time" blocks=false`:          true,
		`time=0 level=WARN msg="publish failed" error="context deadline exceeded"`:              true,
	} {
		if found := firstFinding(warning, line) != ""; found != finding {
			t.Errorf("%s: a finding is %v, want %v", line, found, finding)
		}
	}
}
