package outbox_test

import (
	"bytes"
	"context"
	"encoding/json"
	"log/slog"
	"os"
	"os/exec"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport/memory"
)

// runScheduleProcess runs until it is killed. In a bubble its clock begins in 2000, and then runs far too
// fast, because each wait ends at once.
func runScheduleProcess(t *testing.T) {
	db, err := dialecttest.Open(os.Getenv("SCHEDULE_DRIVER"), os.Getenv("SCHEDULE_DSN"))
	noError(t, err)
	log := slog.New(slog.NewJSONHandler(os.Stdout, nil))
	box := newBox(t, db, memory.New(), outbox.WithLogger(log))
	box.Every("tick", "* * * * * *", time.UTC, notes, dueNote("tick"))
	log.Info("runs")
	noError(t, box.RunSchedules(context.Background()))
}

func TestThreeProcessesRecordEachDueTimeOnce(t *testing.T) {
	switch os.Getenv("SCHEDULE_CLOCK") {
	case "right":
		runScheduleProcess(t)
	case "wrong":
		synctest.Test(t, runScheduleProcess)
	}
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Migrated(t, dialect.SetOutbox, dialect.SetRecurring)
		var logs [3]await.Buffer
		var kills []func()
		for i, clock := range []string{"right", "right", "wrong"} {
			cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestThreeProcessesRecordEachDueTimeOnce$")
			cmd.Env = append(os.Environ(), "SCHEDULE_CLOCK="+clock, "SCHEDULE_DRIVER="+d.Driver, "SCHEDULE_DSN="+d.DSN)
			cmd.Stdout = &logs[i]
			cmd.Stderr = &logs[i]
			noError(t, cmd.Start())
			kills = append(kills, func() {
				_ = cmd.Process.Kill()
				_ = cmd.Wait()
			})
			t.Cleanup(kills[i])
			await.That(t, "the process runs", func() bool { return logs[i].String() != "" })
		}
		for _, kill := range kills { // the process with the wrong clock is left at the end
			before, _ := recurringNotes(t, db, "tick")
			await.That(t, "two more times are recorded", func() bool {
				times, _ := recurringNotes(t, db, "tick")
				return len(times) >= len(before)+2
			})
			kill()
		}

		skipped := make(map[string]int) // a slow machine skips times
		for i := range logs {
			for line := range bytes.Lines([]byte(logs[i].String())) {
				var l struct {
					ID      string `json:"event_id"`
					Skipped int    `json:"skipped"`
				}
				if err := json.Unmarshal(line, &l); err != nil {
					t.Fatalf("process %d has printed %s", i, line)
				}
				if _, twice := skipped[l.ID]; twice && l.ID != "" {
					t.Errorf("two processes say that they have recorded %s", l.ID)
				}
				skipped[l.ID] = l.Skipped
			}
		}
		times, ids := recurringNotes(t, db, "tick")
		for i := 1; i < len(times); i++ {
			gap := int(times[i].Unix()-times[i-1].Unix()) - 1
			if n, logged := skipped[ids[i]]; gap < 0 || logged && gap != n { // a kill may come before the line
				t.Errorf("%v follows %v, and the log counts %d skipped times", times[i], times[i-1], n)
			}
		}
		if last := times[len(times)-1]; last.After(time.Now()) || times[0].Year() == 2000 {
			t.Errorf("the times go from %v to %v, so a wrong clock has counted", times[0], last)
		}
	})
}
