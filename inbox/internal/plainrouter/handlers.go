package plainrouter

import (
	"context"
	"crypto/sha256"
	"database/sql"
	"encoding/hex"
	"fmt"
	"regexp"
	"strings"
	"sync"
	"time"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/events/topicnames"
	"github.com/seambus/seambus/internal/store/inboxstore"
)

// A router gives a message to each handler of its topic, so these handlers must not share ids or
// versions. One of them, the owner, uses the group that the program has named. So a topic with one
// handler needs no other group. Each other one gets a group of its own. The
// database stores who is who, so all replicas agree.
//
// A new name may also be the owner's after a rename. A middleware learns the names of its handlers
// only from their messages. So a handler replaces the owner only if all handlers of this process
// have had a message, and the owner is not among them. In doubt it gets a group of its own: it may
// then handle a message again, but never misses one.

// startPatience is how long a handler with a new name waits for the others of its process. A router
// starts its handlers one after the other.
const startPatience = 5 * time.Second

// Handlers are the handlers that use one inbox. It is safe for concurrent use.
type Handlers struct {
	// Patience is startPatience, except in tests.
	Patience time.Duration

	cfg Config

	mu     sync.Mutex
	silent map[string]int // by group: handlers that have had no message yet
	seen   map[reader]*progress
	owners map[inboxstore.Subscription]string // the handlers of this process that use the named group
	// refused has an error for each topic with several handlers, if the table cannot be used.
	refused map[inboxstore.Subscription]error
}

// reader is a handler of a topic, with the group that the program has named.
type reader struct {
	inboxstore.Subscription

	name   string
	replay bool // it gets parked events, and name is the group under which they are parked
}

var notInName = regexp.MustCompile(`[^a-z0-9]+`)

// ownGroup returns the group of r if it is not the owner, such as "kitchen-bill-6f5f79". Replays, repairs
// and a bus accept only valid names, so the digest stands for what had to be left out.
func (r reader) ownGroup() string {
	sum := sha256.Sum256([]byte(r.Group + "\x00" + r.name))
	digest := "-" + hex.EncodeToString(sum[:3])
	text := notInName.ReplaceAllString(strings.ToLower(r.Group+"-"+r.name), "-")
	text = strings.TrimRight(text[:min(len(text), topicnames.MaxBytes-len(digest))], "-")
	return strings.TrimLeft(text+digest, "-")
}

type progress struct {
	first time.Time // of its first message
	place *Place    // nil until it is decided
}

// Place says where a handler stores its ids.
type Place struct {
	Group string
	// Shared is when the handlers stopped sharing the named group. Its earlier ids count for this
	// handler too. Shared is zero for the owner.
	Shared inboxstore.Moment
}

// NewHandlers returns an empty set. It sends no request.
func NewHandlers(cfg Config) *Handlers {
	return &Handlers{
		Patience: startPatience, cfg: cfg,
		silent: make(map[string]int), seen: make(map[reader]*progress), owners: make(map[inboxstore.Subscription]string),
		refused: make(map[inboxstore.Subscription]error),
	}
}

// Handler is one handler in the middleware of a group.
type Handler struct {
	all   *Handlers
	group string
	heard bool // it has had a message; guarded by all.mu
}

// Add notes that the middleware of group wraps one more handler.
func (hs *Handlers) Add(group string) *Handler {
	hs.mu.Lock()
	defer hs.mu.Unlock()
	hs.silent[group]++
	return &Handler{all: hs, group: group}
}

// Place returns where the handler stores the ids of a topic. Only its first call uses the database.
// If replay is true, name is the group of a parked event.
func (h *Handler) Place(ctx context.Context, topic, name string, replay bool) (Place, error) {
	hs := h.all
	r := reader{Subscription: inboxstore.Subscription{Group: h.group, Topic: topic}, name: name, replay: replay}
	known, err := h.hear(r)
	if err != nil {
		return Place{}, err
	}
	if known.place != nil {
		return *known.place, nil
	}
	place, err := hs.parkedPlace(ctx, r)
	if err == nil && place == nil {
		place, err = hs.register(ctx, r, false)
	}
	if err == nil && place == nil {
		select {
		case <-time.After(hs.Patience - time.Since(known.first)):
			place, err = hs.register(ctx, r, true)
		case <-ctx.Done():
			err = context.Cause(ctx)
		}
	}
	if dialect.TroubleOf(err).HidesTable() {
		place, err = hs.withoutTable(r, err)
	}
	if err != nil {
		return Place{}, fmt.Errorf("find the group of handler %.80q: %w", name, err)
	}
	hs.mu.Lock()
	defer hs.mu.Unlock()
	hs.seen[r].place = place
	return *place, nil
}

// hear notes a message for r, and returns what is known about r, or why its topic is refused.
func (h *Handler) hear(r reader) (progress, error) {
	hs := h.all
	hs.mu.Lock()
	defer hs.mu.Unlock()
	if !h.heard {
		h.heard = true
		hs.silent[h.group]--
	}
	if hs.seen[r] == nil {
		hs.seen[r] = &progress{first: time.Now()}
	}
	return *hs.seen[r], hs.refused[r.Subscription]
}

// parkedPlace returns the place of a replay whose events are parked under a handler's group. It returns
// nil for other readers: dead letters are parked under the handler's name.
func (hs *Handlers) parkedPlace(ctx context.Context, r reader) (place *Place, err error) {
	switch {
	case !r.replay:
		return nil, nil
	case r.name == r.Group:
		return &Place{Group: r.Group}, nil
	}
	err = hs.cfg.Transact(ctx, func(tx *sql.Tx) error {
		_, found, err := hs.cfg.Store.Routers.Owner(ctx, tx, inboxstore.Subscription{Group: r.name, Topic: r.Topic})
		if found {
			place = &Place{Group: r.name}
		}
		return err
	})
	return place, err
}

const hasOwnGroup = "handler was assigned its own inbox group: if it is a renamed handler, or shares another handler's queue, use MiddlewareAs"

// register reads or stores the place of r. If r has not waited yet and may be the renamed owner,
// the place is nil.
func (hs *Handlers) register(ctx context.Context, r reader, waited bool) (place *Place, err error) {
	store, name := hs.cfg.Store, hs.cfg.Column(r.name)
	own := inboxstore.Subscription{Group: r.ownGroup(), Topic: r.Topic}
	last, err := store.Routers.LastSequence(ctx)
	if err != nil {
		return nil, err
	}
	var news string // for the log
	var owner inboxstore.Owner
	err = hs.cfg.Transact(ctx, func(tx *sql.Tx) (err error) {
		if owner, err = store.Routers.LockOwner(ctx, tx, r.Subscription, name, last); err != nil {
			return err
		}
		_, hasOwn, err := store.Routers.Owner(ctx, tx, own)
		place, news = &Place{Group: own.Group, Shared: owner.Since}, ""
		switch here, sure := hs.runs(r.Subscription, owner.Handler); {
		case err != nil:
		case hasOwn: // each process says it, because a shared queue cannot be told from two queues
			news = hasOwnGroup
		case owner.Handler == name && hs.own(r):
			place = &Place{Group: r.Group}
		case !here && !waited:
			place = nil
		case !here && sure && hs.own(r):
			place, news = &Place{Group: r.Group}, "handler continues with the ids of another one: if it is not a renamed handler, give it a group of its own"
			err = store.Routers.RenameOwner(ctx, tx, r.Subscription, name)
		default:
			news = hasOwnGroup
			_, err = store.Routers.LockOwner(ctx, tx, own, name, 0)
		}
		return err
	})
	if err == nil && news != "" {
		hs.cfg.Log.OrDefault().WarnContext(ctx, news, "handler", r.name, "topic", r.Topic, "group", place.Group, "other_handler", owner.Handler)
	}
	return place, err
}

// runs reports whether this process has a handler with this stored name. If it has none, sure says
// that no handler is left whose name is unknown.
func (hs *Handlers) runs(sub inboxstore.Subscription, name string) (here, sure bool) {
	hs.mu.Lock()
	defer hs.mu.Unlock()
	for r := range hs.seen {
		here = here || r.Subscription == sub && hs.cfg.Column(r.name) == name
	}
	return here, hs.silent[sub.Group] == 0
}

// own lets r use the named group. It returns false if another handler of this process uses it.
func (hs *Handlers) own(r reader) bool {
	hs.mu.Lock()
	defer hs.mu.Unlock()
	if name, taken := hs.owners[r.Subscription]; taken {
		return name == r.name
	}
	hs.owners[r.Subscription] = r.name
	return true
}

// withoutTable keeps a topic with one handler working if the database user has no rights to the table.
// A second handler stops the first one too. The ids that it stored meanwhile would later count for both.
func (hs *Handlers) withoutTable(r reader, cause error) (*Place, error) {
	if r.replay || hs.own(r) {
		return &Place{Group: r.Group}, nil
	}
	hs.mu.Lock()
	defer hs.mu.Unlock()
	hs.refused[r.Subscription] = fmt.Errorf("topic %.80q has several handlers in group %.80q, which requires the table seambus_handlers: grant SELECT, INSERT and UPDATE on it, and restart: %w",
		r.Topic, r.Group, cause)
	return nil, hs.refused[r.Subscription]
}
