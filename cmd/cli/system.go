package cli

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dbschema"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/flow/together"
	"github.com/seambus/seambus/internal/ops/system"
	"github.com/seambus/seambus/internal/safetext/errtext"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
)

// This file and system_brokers.go collect the facts that package system compares.

const (
	// systemTimeout limits a comparison for the commands that have no flag for it.
	systemTimeout = 20 * time.Second
	// latestRows is how many rows of an outbox are searched for its topics.
	latestRows = 1000
)

// systemFiles are the configurations of a command line.
type systemFiles struct {
	files   []string
	set     config.Set
	own     ownDrivers
	retired []transport.Subscription // in addition to those of each file
	timeout time.Duration            // default: systemTimeout
}

// compare reads the files and asks their servers. It changes nothing, and leaves no connection open.
func (f systemFiles) compare(ctx context.Context) []system.Finding {
	if len(f.files) < 2 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(f.timeout, systemTimeout))
	defer cancel()
	facts := make([]system.Service, len(f.files))
	var readers []*factReader
	for i, file := range f.files {
		facts[i].File = withoutLogins(file, f.files)
		cfg, err := (&configFlags{file: file, set: f.set, own: f.own}).load()
		if err != nil {
			facts[i].Unread = []string{"`seambus check` finds problems in it"}
			continue
		}
		facts[i].Name = cfg.Service
		r := &factReader{Service: &facts[i], file: file, config: cfg, databases: make(map[string]*askedDatabase), brokers: make(map[string]*askedBroker)}
		defer r.close()
		readers = append(readers, r)
	}
	each := func(read func(*factReader)) {
		var wg sync.WaitGroup
		for _, r := range readers {
			wg.Go(func() { read(r) })
		}
		wg.Wait()
	}
	each(func(r *factReader) { r.read(ctx, f.retired) })
	var starved []string
	for _, r := range readers {
		for _, sub := range r.Subscriptions {
			if sub.Starved {
				starved = append(starved, sub.Topic)
			}
		}
	}
	each(func(r *factReader) { r.readSends(ctx, starved) })
	return system.Compare(facts)
}

// factReader fills in the facts about one file. What it cannot read goes into Unread.
type factReader struct {
	*system.Service
	file      string
	config    *config.Config
	databases map[string]*askedDatabase

	opening sync.Mutex // for brokers and closers, while the brokers are asked
	brokers map[string]*askedBroker
	closers []func() error

	failing sync.Mutex // for Unread
}

// askedDatabase is a database of the file. Its id is empty if it could not be identified.
type askedDatabase struct {
	place
	db *sql.DB // nil for a SQLite file that does not exist yet
	id string
}

func (r *factReader) close() {
	for _, closeIt := range r.closers {
		_ = closeIt() // nothing was written
	}
}

// failed notes err, if it is not nil. One reason for each part is enough.
func (r *factReader) failed(part string, err error) bool {
	r.failing.Lock()
	defer r.failing.Unlock()
	noted := func(why string) bool { return strings.HasPrefix(why, part+": ") }
	if err != nil && !slices.ContainsFunc(r.Unread, noted) {
		r.Unread = append(r.Unread, part+": "+errtext.Clean(err))
	}
	return err != nil
}

func (r *factReader) read(ctx context.Context, retired []transport.Subscription) {
	for _, name := range slices.Sorted(maps.Keys(r.config.Databases)) {
		r.databases[name] = new(askedDatabase)
		r.failed("databases."+name, r.openDatabase(ctx, name))
	}
	for _, name := range slices.Sorted(maps.Keys(r.config.Outboxes)) {
		r.failed("outboxes."+name, r.readOutbox(ctx, name))
	}
	for _, sub := range subscriptionsIn(r.config) {
		r.Subscriptions = append(r.Subscriptions, system.Subscription{Subscription: sub, Declared: true})
	}
	if r.config.Inbox != nil {
		r.failed("inbox", r.readInbox(ctx))
	}
	r.Subscriptions = slices.DeleteFunc(r.Subscriptions, func(s system.Subscription) bool {
		return slices.Contains(retired, s.Subscription) || slices.Contains(r.config.Retired, s.Topic+"/"+s.Group)
	})
	r.Subscriptions = together.Each(r.Subscriptions, func(sub system.Subscription) system.Subscription { return r.withEnds(ctx, sub) })
}

func (r *factReader) openDatabase(ctx context.Context, name string) (err error) {
	d := r.databases[name]
	if d.place, err = (&connection{config: r.file}).configured(r.config, name); err != nil {
		return err
	}
	if !d.dialect.Shared() {
		return r.openFile(d)
	}
	if d.db, err = r.config.Databases[name].Open(ctx); err != nil {
		return err
	}
	r.closers = append(r.closers, d.db.Close)
	server, err := dbschema.Of(d.dialect).Server(ctx, d.db)
	if err != nil {
		return err
	}
	d.id = server.Schema
	r.Pools = append(r.Pools, dbschema.Pool{Database: name, Size: dbpool.ConnectionsOf(d.db).Size(), Server: server})
	return nil
}

// openFile identifies a SQLite file by its real path. It neither creates the file nor sets its journal mode.
func (r *factReader) openFile(d *askedDatabase) error {
	switch {
	case !d.inFile():
		d.id = d.where
		return nil
	case d.missing() && !filepath.IsAbs(d.file): // the service may run in another directory
		return fmt.Errorf("%s does not exist in this directory", d.file)
	case d.missing():
		dir, err := filepath.EvalSymlinks(filepath.Dir(d.file))
		if err == nil {
			d.id = filepath.Join(dir, filepath.Base(d.file))
		}
		return err
	}
	path, err := filepath.Abs(d.file)
	if err == nil {
		path, err = filepath.EvalSymlinks(path)
	}
	if err != nil {
		return err
	}
	name, text, _ := strings.Cut(d.source, "?")
	query, _ := url.ParseQuery(text) // package config has written it
	query["_pragma"] = slices.DeleteFunc(query["_pragma"], func(p string) bool { return strings.HasPrefix(p, "journal_mode") })
	d.source = name + "?" + query.Encode()
	if d.db, err = d.connect(); err != nil {
		return err
	}
	d.id = path
	r.closers = append(r.closers, d.db.Close)
	return nil
}

// tables identifies a set of tables, also if it was not created yet. The id is empty if it is unknown. The
// handle is nil unless the tables can be read.
func (r *factReader) tables(ctx context.Context, database, set, prefix string) (id string, _ *sql.DB, _ error) {
	d := r.databases[database]
	if d.id == "" { // the reason is noted
		return "", nil, nil
	}
	id = d.id + " " + prefix + set
	if d.db == nil {
		return id, nil, nil
	}
	at := store{place: d.place, set: set, prefix: prefix}
	found, err := at.identity(ctx, d.db)
	switch {
	case errors.Is(err, sql.ErrNoRows), dialect.TroubleOf(err) == dialect.NoTables:
		return id, nil, nil
	case err != nil:
		return "", nil, err
	case d.dialect.Shared(): // the search path may lead to another schema than the first
		id = found
	}
	if err := dbschema.Of(d.dialect).Check(ctx, d.db, set, prefix); err != nil { // on SQLite a constructor would migrate them
		return id, nil, err
	}
	return id, d.db, nil
}

func (r *factReader) readOutbox(ctx context.Context, name string) error {
	settings := r.config.Outboxes[name]
	prefix := cmp.Or(settings.Prefix, dialect.DefaultPrefix)
	id, db, err := r.tables(ctx, r.config.OutboxDatabase(name), dialect.SetOutbox, prefix)
	r.Outboxes = append(r.Outboxes, system.Outbox{ID: cmp.Or(id, r.file+" "+name), Relays: settings.Relay == nil || *settings.Relay})
	if db == nil {
		return err
	}
	op, err := outbox.NewOperator(db, outbox.WithTablePrefix(prefix))
	if err != nil {
		return err
	}
	rows, err := op.Rows(ctx, outbox.Filter{Newest: true, Limit: latestRows})
	box := &r.Outboxes[len(r.Outboxes)-1]
	for i := range rows {
		if !slices.Contains(box.Topics, rows[i].Topic) {
			box.Topics = append(box.Topics, rows[i].Topic)
		}
	}
	return err
}

// readInbox adds the subscriptions that the inbox knows. It marks those as starved of which it has no event.
func (r *factReader) readInbox(ctx context.Context) error {
	id, db, err := r.tables(ctx, r.config.InboxDatabase(), dialect.SetInbox, dialect.DefaultPrefix)
	r.Inbox, r.InboxUnknown = id, id == ""
	if err != nil || id == "" {
		return err
	}
	if db == nil {
		for i := range r.Subscriptions {
			r.Subscriptions[i].Starved = true
		}
		return nil
	}
	in, err := inbox.New(db)
	if err != nil {
		return err
	}
	known, err := in.Activities(ctx)
	if err != nil {
		return err
	}
	activities := make(map[transport.Subscription]inbox.Activity)
	for i := range known {
		sub := transport.Subscription{Topic: known[i].Topic, Group: known[i].Group}
		activities[sub] = known[i]
		if sub.Topic != "" && !slices.Contains(subscriptionsIn(r.config), sub) {
			r.Subscriptions = append(r.Subscriptions, system.Subscription{Subscription: sub})
		}
	}
	inspector, err := inboxstore.NewInspector(db)
	if err != nil {
		return err
	}
	summaries := inboxstore.NewSummaries(db, r.databases[r.config.InboxDatabase()].dialect)
	for i := range r.Subscriptions {
		sub := &r.Subscriptions[i]
		a, stored := activities[sub.Subscription], inboxstore.Subscription{Topic: sub.Topic, Group: sub.Group}
		reported, err := summaries.Reported(ctx, []inboxstore.Subscription{stored})
		if err != nil && dialect.TroubleOf(err) != dialect.Denied { // a user with the rights of an earlier release
			return err
		}
		sub.Processes = len(reported[stored].Members)
		if a.Reported != nil {
			sub.Processes = max(sub.Processes, a.Reported.Members)
		}
		if a.LastHandled.IsZero() && a.Waiting+a.Dead+a.Stale == 0 {
			_, handled, err := inspector.LastHandled(ctx, stored)
			if err != nil {
				return err
			}
			sub.Starved = !handled
		}
	}
	return nil
}
