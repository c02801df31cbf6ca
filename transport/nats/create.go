package nats

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/seambus/seambus/transport"
)

var _ transport.Creator = (*Settings)(nil)

// CreateMissing creates the streams of needs, and the buckets of its groups. If Create is nil, they
// get the defaults of [StreamSettings]. It stores no position, because a new group begins with the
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
	if len(needs.Subscriptions) == 0 {
		return errors.Join(append(errs, t.Close())...)
	}
	if _, err := t.bucket(ctx, bucketName, settings.Create); err != nil {
		errs = append(errs, err)
	} else {
		needs.Found("bucket " + bucketName + " exists")
	}
	if s.Create == nil { // otherwise the groups create the overflow when they need it
		if _, err := t.bucket(ctx, overflowName, settings.Create); err != nil {
			needs.Warn("groups stop when the storage is full: " + err.Error())
		}
	}
	return errors.Join(append(errs, t.Close())...)
}

// created reports a new stream or bucket, and returns err. err is the result of its creation.
func (t *natsTransport) created(what string, err error) error {
	if err == nil && t.changed != nil {
		t.changed("created " + what)
	}
	return err
}
