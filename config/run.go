package config

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/seambus/seambus/config/internal/file"
	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dbschema"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/flow/outboxlink"
	"github.com/seambus/seambus/internal/flow/shutdown"
	"github.com/seambus/seambus/internal/private"
)

// Run runs the bus until ctx is canceled, and then closes everything; see [bus.Bus.Run].
//
// It returns an [Error] immediately if the config file and the program disagree: the file
// configures a subscription that is not registered, retires one that is, omits the inbox setting
// although a handler has no inbox, or misspells a declared topic under topics. For a process that
// runs only part of the file, see [WithoutHandlers] and [WithoutWatchers]. It also returns an
// [Error] if the database user lacks the privileges to record the file's retired subscriptions.
func (s *Stack) Run(ctx context.Context) error {
	return s.RunWith(ctx, nil)
}

// RunWith is like [Stack.Run], but also runs serve, such as an HTTP server whose requests record
// events. The context passed to serve is canceled when ctx is canceled or the bus fails; serve must
// then finish its requests and return. Handlers drain and databases close only after serve has
// returned. RunWith returns the errors of both.
//
// If serve returns nil before its context is canceled, as a batch job does, RunWith first waits up
// to drain_timeout until the events that this process has recorded are published. If some remain,
// it returns [outbox.ErrUnpublished].
func (s *Stack) RunWith(ctx context.Context, serve func(ctx context.Context) error) error {
	return shutdown.OwnerOf(s).Run(ctx, shutdown.Plan{Serve: serve})
}

// ownerPort gives package seambus the owner of the stop.
type ownerPort = shutdown.Port[*shutdown.Owner]

func (s *Stack) newOwner() *shutdown.Owner {
	drain := shutdown.DefaultDrain
	if s.config.DrainTimeout != nil {
		drain = *s.config.DrainTimeout
	}
	return shutdown.New(shutdown.Parts{
		Bus: shutdown.BusOf(s.bus), Check: s.checkStart, AwaitPublished: s.awaitPublished, Close: s.closeParts,
		DrainTimeout: drain, Log: s.Logger(),
	})
}

func (s *Stack) checkStart(ctx context.Context) error {
	if err := s.checkRegistered(); err != nil {
		return err
	}
	if err := s.checkRetirementRights(ctx); err != nil {
		return err
	}
	s.warnOfSmallPools()
	return nil
}

// checkRetirementRights returns an error if the database user may not record retired subscriptions. A repair
// would then repeat the events that another service handles in the meantime. The record is written only
// after the rollout, so a failure at that time would stop all replicas.
func (s *Stack) checkRetirementRights(ctx context.Context) error {
	c := s.config
	if len(c.Retired) == 0 || s.inbox == nil || c.in().role.noHandlers { // a process without handlers may use a writer's login
		return nil
	}
	db := s.inbox.DB()
	d, err := dialect.For(db)
	if err != nil || !d.Shared() {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, dbpool.Patience)
	defer cancel()
	schema := dbschema.Of(d)
	// The bus waits out the other errors, such as a failover.
	missing, _ := schema.Grants(ctx, db, file.Flat(schema.Rights(ctx, db, dialect.SetInbox, dialect.DefaultPrefix, dbschema.Retires)))
	if missing == nil {
		return nil
	}
	const text = "cannot be recorded in the inbox because the database user lacks privileges, so a repair could repeat events"
	remedy := store{database: c.database(c.Inbox.Database)}.grantRemedy(missing...)
	return sorted(c.in().name, []Problem{c.problem(text, remedy, "retired")})
}

// checkRegistered reports the settings that belong to nothing in this program, retired subscriptions
// that it still handles, and a forgotten inbox.
func (s *Stack) checkRegistered() error {
	problems := append(s.checkRole(), s.config.misspelledTopics()...)
	if forgetful := private.Of(s.bus).WithoutInbox(s.bus); forgetful != nil && s.config.omitsInbox() {
		text := "is missing, so " + strings.Join(forgetful, " and ") + " would handle events again after a restart"
		problems = append(problems, s.config.problem(text, inboxRemedy, "inbox"))
	}
	for _, name := range slices.Sorted(maps.Keys(s.config.Subscriptions)) {
		topic, group, _ := strings.Cut(name, "/")
		switch {
		case s.bus.Handles(topic, group), !s.config.in().role.runs(s.config.Service, group), s.leftOutOfTest(name):
		case s.config.watches(topic, group):
			problems = append(problems, s.config.problem(file.Shown(topic)+" is not watched by this program",
				"call bus.Watch for it, or remove it from the list; if only other processes watch, pass config.WithoutWatchers", "watch"))
		default:
			problems = append(problems, s.config.problem("is not handled by this program",
				"register a handler of group "+group+" on topic "+topic+", or remove the subscription from the configuration; "+
					"if only other processes have handlers, pass config.WithoutHandlers", "subscriptions", name))
		}
	}
	for _, name := range s.config.Retired {
		if topic, group, _ := strings.Cut(name, "/"); s.bus.Handles(topic, group) {
			problems = append(problems, s.config.problem(file.Shown(name)+" is handled by this program", "remove its handlers, or remove it from the list", "retired"))
		}
	}
	if len(problems) > 0 {
		return sorted(s.config.in().name, problems)
	}
	return nil
}

const inboxRemedy = "add inbox: {}; if the handlers may receive an event twice, write inbox: none"

// omitsInbox reports whether the configuration neither has an inbox nor asks for none.
func (c *Config) omitsInbox() bool { return !c.in().file.Has("inbox") }

// Close stops the bus if it runs, like [bus.Bus.Shutdown] with the drain timeout. Then it closes
// the transport and the databases that [Open] has opened. It may be called several times.
func (s *Stack) Close() error { return shutdown.OwnerOf(s).Close() }

// closeParts closes the transport and then the databases.
func (s *Stack) closeParts() error {
	for _, box := range s.outboxes {
		outboxlink.Of(box).FlushHints(context.Background())
	}
	var errs []error
	if s.transport != nil {
		errs = append(errs, s.transport.Close())
	}
	if s.payloads.Bucket != nil {
		errs = append(errs, s.payloads.Bucket.Close())
	}
	for _, db := range s.owned {
		errs = append(errs, db.Close())
	}
	for _, release := range s.releases {
		release()
	}
	return errors.Join(errs...)
}
