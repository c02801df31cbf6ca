package clusters

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/seambus/seambus/internal/systest/model"
)

// chosenKey is the key that a case makes fail, or erases.
const chosenKey = "producer1-0"

// parked counts the inbox's parked events in these states.
func (w *world) parked(states ...string) int {
	return w.dbOf[consumer].primary.count(`SELECT count(*) FROM seambus_parked WHERE state IN ('` + strings.Join(states, "', '") + `')`)
}

// holdKeys makes later events of a key wait behind a dead letter, so the checker expects their order.
const holdKeys = "SEAMBUS_DEFAULTS_ON_DEAD=hold"

func redriveDeadLetters(w *world) {
	w.deploy(consumer, holdKeys, "SERVICE_REJECTED_KEY="+chosenKey)
	w.await("events wait behind a dead letter", func() bool { return w.parked("held") > 2 })
	w.operate(`seambus deadletter list --config shipping.yaml --all`, "--key="+chosenKey).prints("dead, holds", "held", "no such warehouse")
	w.deploy(consumer, holdKeys)
	w.isBack()
	w.operate(`seambus deadletter redrive --config shipping.yaml --group shipping --by ada --why "warehouse is back"`, "--group=single")
}

// endDelays ends the delay of one key. It gives up the first event of another, and then redrives that.
func endDelays(w *world) {
	const otherKey = "producer2-0"
	w.deploy(consumer, holdKeys, "SERVICE_DELAYED_KEYS="+chosenKey+" "+otherKey)
	w.await("events wait behind delayed ones", func() bool { return w.parked("ready", "held") > 8 })
	w.operate(`seambus waiting list --config shipping.yaml`).prints(chosenKey, otherKey, "out of stock")
	w.deploy(consumer, holdKeys)
	w.isBack()
	w.operate(`seambus waiting try-now --config shipping.yaml --key 41 --by ann --why "stock is back"`, "--key="+chosenKey)
	var id string
	w.db.primary.each(`SELECT event_id FROM seambus_parked WHERE partition_key = '`+otherKey+`' ORDER BY seq LIMIT 1`, func() {}, &id)
	w.operate(`seambus waiting give-up --config shipping.yaml --id 01a2b214-… --by ann --why "order was cancelled"`, "--id="+id)
	if n := w.parked("dead"); n != 1 {
		w.t.Fatalf("the inbox has %d dead letters, want 1", n)
	}
	run(w.t, w.seambus("deadletter", "redrive", "--config", w.file(consumer), "--id", id, "--by", operator, "--why", w.name))
}

// retryRefusedEvents runs a relay in its own process, with a lower limit than the producers know.
func retryRefusedEvents(w *world) {
	w.deploy(producer, "SEAMBUS_OUTBOXES_DEFAULT_RELAY=false", "SERVICE_LARGE_KEY="+chosenKey)
	relay := w.seambus("relay", "--config", w.file(producer))
	relay.Env = append(relay.Env, "SEAMBUS_TRANSPORT="+w.transportURL()+"&message_bytes=16KiB")
	log, err := os.Create(filepath.Join(w.dir, "relay.log"))
	check(w.t, err)
	relay.Stderr = log
	check(w.t, relay.Start())
	check(w.t, log.Close())
	w.await("events wait behind a refused one", func() bool {
		return w.db.primary.count(`SELECT count(*) FROM seambus_outbox WHERE state = 1`) > 2
	})
	w.operate(`seambus outbox list --config shop.yaml --state failed`).prints(chosenKey)
	check(w.t, relay.Process.Signal(os.Interrupt))
	check(w.t, relay.Wait())
	w.deploy(producer)
	w.isBack()
	w.operate(`seambus outbox retry --config shop.yaml --key 41 --by ada --why "limit raised"`, "--key="+chosenKey)
}

// eraseKey repeats the command until it keeps nothing, while the key gets new events.
func eraseKey(w *world) {
	w.isBack()
	var erasures []model.Erasure
	w.await("an erasure is complete", func() bool {
		e := model.Erasure{Begin: timeOf(time.Now()), Key: chosenKey, Groups: w.groups}
		o := w.try(`seambus erase --key customer-41 --config shop.yaml --config billing.yaml --by ada --why "request 2291"`, "--key="+chosenKey, "--json")
		e.End = timeOf(time.Now())
		var report struct{ Items []struct{ ID, Result string } }
		check(w.t, json.Unmarshal([]byte(o.exits(0, exitMissing).stdout), &report))
		for _, item := range report.Items {
			if item.Result == "erased" {
				e.Erased = append(e.Erased, item.ID)
			} else {
				e.Kept = append(e.Kept, item.ID)
			}
		}
		e.Complete = o.status == 0
		erasures = append(erasures, e)
		return e.Complete
	})
	erased := erasures[len(erasures)-1].Erased
	if len(erased) == 0 {
		w.t.Fatal("nothing is erased")
	}
	w.expect("erased, but still in the transport", never, slices.DeleteFunc(w.payloadsIn("seambus_log"), func(id string) bool { return !slices.Contains(erased, id) }))
	w.addFacts = func(h *model.History) {
		h.Erasures = erasures
		h.End.Stored = w.payloadsIn("seambus_outbox")
	}
}

// payloadsIn returns the ids of the events whose payload is in a table.
func (w *world) payloadsIn(table string) (ids []string) {
	var payload []byte
	w.db.primary.each(`SELECT payload FROM `+table, func() {
		var e struct{ ID string }
		if json.Unmarshal(payload, &e) == nil && e.ID != "" {
			ids = append(ids, e.ID)
		}
	}, &payload)
	return ids
}
