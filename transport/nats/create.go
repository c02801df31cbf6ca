package nats

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/seambus/seambus/transport"
)

var (
	_ transport.Creator = (*Settings)(nil)
	_ transport.Planner = (*Settings)(nil)
)

// CreateMissing creates the streams in needs and the buckets for its groups, with the defaults of
// [StreamSettings] if Create is nil. It stores no position, because a new group starts at the
// oldest message. See [transport.Creator].
func (s *Settings) CreateMissing(ctx context.Context, needs transport.Needs) error {
	settings := *s
	settings.Create = cmp.Or(s.Create, new(StreamSettings))
	t, err := settings.connect(ctx, needs)
	if err != nil {
		return err
	}
	var errs []error
	for _, topic := range needs.Topics() {
		found, err := t.ensureStream(ctx, topic)
		if err != nil {
			errs = append(errs, err)
			continue
		}
		needs.Found(fmt.Sprintf("stream %s exists (partitions: %d, replicas: %d)", found.Config.Name, len(found.subjects), found.Config.Replicas))
	}
	for _, name := range s.buckets(needs) {
		switch _, err := t.bucket(ctx, name, settings.Create); {
		case err != nil && name == overflowName:
			needs.Warn("groups stop when the storage is full: " + err.Error())
		case err != nil:
			errs = append(errs, err)
		case name == bucketName:
			needs.Found("bucket " + name + " exists")
		}
	}
	return errors.Join(append(errs, t.Close())...)
}

// Plan returns the streams and buckets that CreateMissing would create; see [transport.Planner].
func (s *Settings) Plan(ctx context.Context, needs transport.Needs) (all []transport.Resource, _ error) {
	t, err := s.connect(ctx, needs)
	if err != nil {
		return nil, err
	}
	create := cmp.Or(s.Create, new(StreamSettings))
	var errs []error
	add := func(found error, kind, name string, settings map[string]any) {
		if !isMissing(found) {
			errs = append(errs, found)
			return
		}
		settings["num_replicas"] = t.replicas(create)
		all = append(all, transport.Resource{Kind: kind, Name: name, Settings: settings})
	}
	for _, topic := range needs.Topics() {
		_, found := t.stream(ctx, topic)
		c := s.streamConfig(topic, create)
		add(found, "stream", c.Name, map[string]any{"subjects": c.Subjects, "max_age": c.MaxAge, "discard": c.Discard, "retention": c.Retention, "storage": c.Storage})
	}
	for _, name := range s.buckets(needs) {
		_, found := t.bucket(ctx, name, nil)
		add(found, "bucket", name, map[string]any{"storage": bucketConfig(name).Storage})
	}
	return all, errors.Join(append(errs, t.Close())...)
}

// buckets returns the buckets that CreateMissing creates.
func (s *Settings) buckets(needs transport.Needs) []string {
	switch {
	case len(needs.Subscriptions) == 0:
		return nil
	case s.Create != nil: // the groups create the overflow when they need it
		return []string{bucketName}
	}
	return []string{bucketName, overflowName}
}

func bucketConfig(name string) jetstream.KeyValueConfig {
	if name == overflowName {
		return jetstream.KeyValueConfig{Bucket: name, Storage: jetstream.MemoryStorage}
	}
	return jetstream.KeyValueConfig{Bucket: name}
}

// created reports a new stream or bucket, and returns err. err is the result of its creation.
func (t *natsTransport) created(what string, err error) error {
	if err == nil && t.changed != nil {
		t.changed("created " + what)
	}
	return err
}
