package cli

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/spf13/cobra"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dbschema"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/safetext/spelling"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/internal/store/outboxstore"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport/sqllog"
)

// The kinds of names. Each is also a flag.
const (
	kindGroup = "group"
	kindTopic = "topic"
)

var nameKinds = []string{kindTopic, kindGroup}

var errUnknownName = errors.New("unknown")

// lookupTimeout limits the search for a name in the databases, and again that on the brokers.
var lookupTimeout = 5 * time.Second

// names has a set of names for each kind.
//
// A command does not refuse a name if it cannot read one of the databases, or a group if no file has
// an inbox. An outbox forgets a topic with its last row. So if no broker can tell, a topic is refused
// only if it is within two letters of a known one; otherwise the command warns.
type names map[string]map[string]bool

func newNames() names { return names{kindGroup: {}, kindTopic: {}} }

// add adds the names that are not empty.
func (n names) add(topic, group string) {
	n[kindTopic][topic], n[kindGroup][group] = true, true
	delete(n[kindTopic], "")
	delete(n[kindGroup], "")
}

func (n names) addSubscription(name string) {
	topic, group, _ := strings.Cut(name, "/")
	n.add(topic, group)
}

func (n names) sorted(kind string) []string { return slices.Sorted(maps.Keys(n[kind])) }

// withKnownNames checks --group and --topic before a command runs. A misspelt name would select
// nothing, which looks like good news.
func withKnownNames(run runFunc, own ownDrivers) runFunc {
	return func(c *cobra.Command, args []string) error {
		l := &lookup{services: services{own: own, inspects: true}, wanted: newNames(), known: newNames()}
		for _, kind := range nameKinds {
			for _, name := range valuesOf(c, kind) {
				l.wanted[kind][name] = true
			}
		}
		l.search(c)
		_ = l.close() // it has only read
		if err := l.judge(c); err != nil {
			return err
		}
		return run(c, args)
	}
}

// judgesNames reports whether the command decides itself about an unknown name. It may prepare a group
// that has never run, or have its own exit code for it.
func judgesNames(c *cobra.Command) bool {
	switch pathOf(c) {
	case "backfill":
		return c.Flag("again").Value.String() != "true"
	case "inbox pause", "inbox rename", "inbox resume", "log remove", "publish", "swap status", "tail", "verify":
		return true
	}
	return false
}

// lookup searches for names: in the files, then in the databases, and then on the brokers.
type lookup struct {
	services
	wanted, known names
	// blind is set if a file or a database could not be read. The name may be there.
	blind bool
	// hasInbox is set if an inbox was read, and inboxKnows if it knows any group.
	hasInbox, inboxKnows bool
	// noSuchTopic is set if a broker has said that it lacks a wanted topic.
	noSuchTopic bool
}

// missing returns the wanted names that were not found so far.
func (l *lookup) missing(kind string) []string {
	return slices.DeleteFunc(l.wanted.sorted(kind), func(name string) bool { return l.known[kind][name] })
}

func (l *lookup) done() bool {
	return l.blind || len(l.missing(kindGroup))+len(l.missing(kindTopic)) == 0
}

func (l *lookup) search(c *cobra.Command) {
	if l.done() {
		return
	}
	ctx, cancel := context.WithTimeout(c.Context(), lookupTimeout)
	defer cancel()
	stores, err := l.readFiles(ctx, c)
	l.blind = err != nil // the command reports the error if it needs that part
	for _, set := range []string{dialect.SetInbox, dialect.SetLog, dialect.SetOutbox} {
		for i := range stores {
			if stores[i].set == set && !l.done() {
				l.blind = l.readStore(ctx, &stores[i]) != nil
			}
		}
	}
	if refusesSimilarTopic(c) {
		l.blind = false // publishing cannot be undone, so the names that could be read decide
		if !slices.ContainsFunc(l.missing(kindTopic), func(name string) bool { return l.meant(kindTopic, name) != "" }) {
			return
		}
	}
	if !judgesNames(c) || refusesSimilarTopic(c) {
		l.askBrokers(c.Context())
	}
}

// refusesSimilarTopic reports whether c accepts a new topic only if it resembles no known one.
// A contract confirms its topic.
func refusesSimilarTopic(c *cobra.Command) bool {
	allow := c.Flag(allowUnknownTopic)
	return allow != nil && allow.Value.String() != "true" && len(valuesOf(c, "contract")) == 0
}

// meant returns the known name that is most similar to name, or "".
func (l *lookup) meant(kind, name string) string {
	return spelling.Nearest(strings.ToLower(name), l.known.sorted(kind))
}

// readFiles adds the names that the configurations declare, and returns their tables.
func (l *lookup) readFiles(ctx context.Context, c *cobra.Command) (stores []store, _ error) {
	files := configsOf(c)
	if len(files) == 0 {
		return l.givenStores(ctx, c)
	}
	for _, file := range files {
		s, err := l.load(c, file)
		if err != nil {
			return nil, err
		}
		l.known.addDeclared(file)
		for _, sub := range subscriptionsIn(s.config) { // variables may add some
			l.known.add(sub.Topic, sub.Group)
		}
		stores = append(stores, s.stores...)
	}
	return stores, nil
}

// givenStores returns the tables of a database that is named without a configuration.
func (l *lookup) givenStores(ctx context.Context, c *cobra.Command) (stores []store, _ error) {
	variable := c.Flag("dsn-env")
	if variable == nil {
		return nil, errNoDatabase
	}
	p, err := (&connection{dialect: c.Flag("dialect").Value.String(), dsnEnv: variable.Value.String()}).given()
	if err != nil {
		return nil, err
	}
	candidates := []store{{place: p, set: dialect.SetInbox, prefix: dialect.DefaultPrefix}}
	for _, prefix := range append(valuesOf(c, "prefix"), dialect.DefaultPrefix) {
		if err := dialect.CheckPrefix(prefix); err != nil {
			return nil, err
		}
		candidates = append(candidates, store{place: p, set: dialect.SetOutbox, prefix: prefix}, store{place: p, set: dialect.SetLog, prefix: prefix})
	}
	db, err := l.open(p)
	if err != nil {
		return nil, err
	}
	for i := range candidates {
		version, err := dbschema.Of(p.dialect).Applied(ctx, db, candidates[i].set, candidates[i].prefix)
		if err != nil {
			return nil, err
		}
		if version > 0 {
			stores = append(stores, candidates[i])
		}
	}
	return stores, nil
}

func (l *lookup) readStore(ctx context.Context, s *store) error {
	db, err := l.open(s.place)
	if err != nil {
		return err
	}
	if err := s.usable(ctx, db); err != nil {
		return err
	}
	switch s.set {
	case dialect.SetInbox:
		return l.readInbox(ctx, s, db)
	case dialect.SetOutbox:
		return l.readOutbox(ctx, s, db)
	}
	groups, err := logs.Groups(ctx, db, sqllog.WithTablePrefix(s.prefix))
	for _, g := range groups {
		l.known.add(g.Topic, g.Name)
	}
	return err
}

// readInbox begins with the retentions, which each group stores when it starts. The other tables know
// groups that have not started, or that have stored no retention.
func (l *lookup) readInbox(ctx context.Context, s *store, db *sql.DB) error {
	add := func(topic, group string) {
		l.known.add(topic, group)
		l.inboxKnows = true
	}
	tables, err := inboxstore.Open(ctx, db, s.dialect, sql.LevelDefault)
	if err != nil {
		return err
	}
	l.hasInbox = true
	started, err := tables.Subscriptions.Retentions(ctx)
	for sub := range started {
		add(sub.Topic, sub.Group)
	}
	if err != nil || l.done() {
		return err
	}
	in, err := inbox.New(db)
	if err != nil {
		return err
	}
	active, activeErr := in.Subscriptions(ctx)
	for _, sub := range active {
		add(sub.Topic, sub.Group)
	}
	backfills, backfillsErr := in.UnfinishedBackfills(ctx)
	for i := range backfills {
		add(backfills[i].Topic, backfills[i].Group)
	}
	errs := []error{activeErr, backfillsErr}
	filters := []inbox.Filter{{Limit: 100}} // for suggestions
	for _, group := range l.missing(kindGroup) {
		filters = append(filters, inbox.Filter{Group: group, Limit: 1})
	}
	for _, topic := range l.missing(kindTopic) {
		filters = append(filters, inbox.Filter{Topic: topic, Limit: 1})
	}
	for i := range filters {
		filters[i].NoPayload = true
		stored, err := in.Parked(ctx, filters[i])
		for j := range stored {
			add(stored[j].Topic, stored[j].Group)
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// readOutbox begins with the latest rows, because topics have no index.
func (l *lookup) readOutbox(ctx context.Context, s *store, db *sql.DB) error {
	if len(l.missing(kindTopic)) == 0 {
		return nil
	}
	op, err := outbox.NewOperator(db, outbox.WithTablePrefix(s.prefix))
	if err != nil {
		return err
	}
	read := func(f outbox.Filter) error {
		rows, err := op.Rows(ctx, f)
		for i := range rows {
			l.known.add(rows[i].Topic, "")
		}
		return err
	}
	latest, err := outboxstore.Lent(op).Topics.Latest(ctx)
	for _, t := range latest {
		l.known.add(t.Name, "")
	}
	errs := []error{err}
	for _, topic := range l.missing(kindTopic) {
		errs = append(errs, read(outbox.Filter{Topic: topic, Limit: 1}), read(outbox.Filter{Topic: topic, State: outbox.StateScheduled, Limit: 1}))
	}
	return errors.Join(errs...)
}

// judge returns an error for the names that do not exist. If that is not certain, it only warns.
func (l *lookup) judge(c *cobra.Command) error {
	if l.blind {
		return nil
	}
	var errs []error
	for _, kind := range nameKinds {
		known := l.known.sorted(kind)
		for _, name := range l.missing(kind) {
			meant := l.meant(kind, name)
			err := fmt.Errorf("%w %s %.80q: %s", errUnknownName, kind, name, suggestion(meant, known))
			switch {
			case judgesNames(c) && meant == "":
			case refusesSimilarTopic(c):
				errs = append(errs, fmt.Errorf("nothing was sent: %w If the name is correct, add --%s", err, allowUnknownTopic))
			case !judgesNames(c) && (l.seesAll(c, kind) || kind == kindGroup && l.hasInbox && isTypo(name, meant)):
				errs = append(errs, err)
			case len(known) > 0:
				warnOnce(c, withoutLogins(err.Error(), []string{name}))
			}
		}
	}
	return errors.Join(errs...)
}

// seesAll reports whether the search would have found every name that the command can select. An outbox
// forgets a topic with its last row, so for a command that reads outboxes only the broker can tell.
func (l *lookup) seesAll(c *cobra.Command, kind string) bool {
	switch c.Parent().Name() {
	case "deadletter", "waiting", "inbox":
		return l.inboxKnows
	}
	return kind == kindGroup && l.inboxKnows || kind == kindTopic && l.noSuchTopic
}

// isTypo reports whether a name is a slip for a known one. Names that differ in a number are often both real.
func isTypo(name, meant string) bool {
	letters := func(text string) string { return strings.Join(strings.FieldsFunc(text, unicode.IsDigit), "") }
	return meant != "" && spelling.Edits(strings.ToLower(name), meant) <= 2 && letters(name) != letters(meant)
}

func suggestion(meant string, known []string) string {
	const longestList = 20
	switch {
	case meant != "":
		return fmt.Sprintf("did you mean %q?", meant)
	case len(known) == 0:
		return "check the name, and pass the config file of its service"
	case len(known) > longestList:
		known = append(known[:longestList:longestList], "…")
	}
	return "pass the config file of its service, or choose from: " + strings.Join(known, ", ")
}
