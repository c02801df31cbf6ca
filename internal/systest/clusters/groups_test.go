package clusters

import (
	"slices"
	"strings"
	"time"

	"github.com/seambus/seambus/internal/systest/model"
	"github.com/seambus/seambus/internal/testkit/await"
)

func pauseGroup(w *world) {
	applied := func(group string) int {
		return w.db.primary.count(`SELECT count(*) FROM effects WHERE owner = '` + group + `'`)
	}
	w.operate(`seambus inbox pause --config shipping.yaml --group shipping --by ann --why "the warehouse is down"`, "--group=single")
	w.deploy(consumer) // the pause outlasts a restart
	w.operate(`seambus inbox pauses --config shipping.yaml`).prints("single", "the warehouse is down")
	paused, other := applied("single"), applied("batch")
	w.await("the other group continues", func() bool { return applied("batch") >= other+4*keysOfAProducer })
	if n := applied("single") - paused; n > 0 {
		w.t.Errorf("the paused group has applied %d events", n)
	}
	w.isBack()
	w.operate(`seambus inbox resume --config shipping.yaml --group shipping --by ann --why "the warehouse is back"`, "--group=single")
}

// backfillNewGroup needs a broker that has no past events for a new group.
func backfillNewGroup(w *world) {
	w.groups = append(w.groups, "search")
	w.configure(consumer)
	w.operate(`seambus create --config search.yaml`)
	w.operate(`seambus migrate up --config search.yaml`)
	backfill := w.documented(`seambus backfill --config search.yaml --from shop.yaml --group search --topic orders --since 2026-12-01T00:00:00Z`,
		since(w.began.Add(-time.Hour)))
	var out await.Buffer
	backfill.Stdout = &out
	backfill.Stderr = &out
	check(w.t, backfill.Start())
	w.await("the command asks for the service", func() bool { return strings.Contains(out.String(), "start its service") })
	w.isBack()
	w.deploy(consumer)
	if err := backfill.Wait(); err != nil {
		w.t.Fatalf("backfill: %v\n%s", err, out.String())
	}
}

// handleAgain needs events with versions, because these can become stale. The checker does not see
// the effects from before the command, so it expects all events once more, and in order.
func handleAgain(w *world) {
	w.isBack()
	began := timeOf(time.Now())
	w.operate(`seambus backfill --again --config shipping.yaml --from shop.yaml --group shipping --topic orders --since 2026-12-17T05:00:00Z --by ada --why "bug in totals"`,
		"--group=single", since(w.began.Add(-time.Hour)))
	ended := timeOf(time.Now())
	w.addFacts = func(h *model.History) {
		effects := map[string]int{}
		for _, e := range h.End.Effects {
			effects[e.Group+"/"+e.ID]++
		}
		h.End.Effects = slices.DeleteFunc(h.End.Effects, func(e model.Effect) bool {
			n := effects[e.Group+"/"+e.ID]
			delete(effects, e.Group+"/"+e.ID) // only the first effect is left out
			return e.Group == "single" && n > 0 && (e.At < began || e.At < ended && n > 1)
		})
	}
}

const renaming = "Rename a group"

// renameGroup renames a group while the broker still has all events that the old name has handled.
func renameGroup(w *world) {
	w.stop(consumer)
	w.operate(`seambus inbox rename --config billing.yaml --group mail --to letters --dry-run`, "--group=single")
	w.operate(`seambus inbox rename --config billing.yaml --group mail --to letters --by ada --why "it also prints letters"`, "--group=single")
	w.db.primary.exec(`UPDATE effects SET owner = 'letters' WHERE owner = 'single'`) // the checker takes both names for one group
	w.groups = []string{"letters", "batch"}
	w.configure(consumer)
	w.isBack()
	w.start(consumer)
	w.awaitFlow()
	w.operate(`seambus log remove --config billing.yaml --topic orders --group mail --discard`, "--group=single")
}

func addMailGroup(w *world) { w.groups = append(w.groups, "mail") }

// retireGroup leaves events that wait for a group forever. Neither verify nor erase may wait for them.
func retireGroup(w *world) {
	w.isBack()
	w.groups = without(w.groups, []string{"mail"})
	w.retired = "orders/mail"
	w.deploy(consumer)
	w.awaitFlow()
	w.operate(`seambus check`, "--config=billing.yaml")
	w.operate(`seambus log groups --config billing.yaml`).prints("mail")
	remove := func(flags ...string) outcome {
		return w.try(`seambus log remove --config billing.yaml --topic orders --group mail`, flags...)
	}
	remove().exits(1)
	run(w.t, w.seambus(w.verifyArgs()...))
	remove("--discard").exits(0)
	eraseKey(w)
	addErasures := w.addFacts
	w.addFacts = func(h *model.History) {
		addErasures(h)
		h.End.Effects = slices.DeleteFunc(h.End.Effects, func(e model.Effect) bool { return e.Group == "mail" })
	}
}
