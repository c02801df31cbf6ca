package erase

import (
	"context"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/seambus/seambus/internal/claimcheck"
)

const (
	payloadTimeout = 30 * time.Second // of one request
	payloadWorkers = 16
)

// readPayloads finds the objects of the selected events. A store that is down becomes a doubt, because
// the tables can still be erased. They keep the IDs, so a later run finds the objects.
func (s *search) readPayloads(ctx context.Context) {
	for i := range s.services {
		service := &s.services[i]
		if service.Payloads == nil {
			continue
		}
		ids := s.ids()
		found, err := listPayloads(ctx, service, ids)
		if err != nil {
			s.doubtf("it is unknown what the payload store of service %q contains: %v", service.Name, err)
		}
		for n, names := range found {
			for _, name := range names {
				s.addPayload(service, ids[n], name)
			}
		}
	}
}

// listPayloads returns the object names of each ID.
func listPayloads(ctx context.Context, service *Service, ids []string) ([][]string, error) {
	found := make([][]string, len(ids))
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(payloadWorkers)
	for n, id := range ids {
		g.Go(func() error {
			ctx, cancel := context.WithTimeout(ctx, payloadTimeout)
			defer cancel()
			return service.Payloads.List(ctx, claimcheck.PrefixOf(id), func(name string) error {
				found[n] = append(found[n], name)
				return nil
			})
		})
	}
	return found, g.Wait()
}

// addPayload adds an object to the event that it belongs to. Its name contains neither the event's source nor
// its key, so it is left alone if an event that is not selected has the same ID and topic.
func (s *search) addPayload(service *Service, id, name string) {
	o, ok := claimcheck.ParseName(name)
	if !ok {
		return
	}
	owners := slices.DeleteFunc(slices.Clone(s.byID[id]), func(it *item) bool { return claimcheck.TopicName(it.Topic) != o.Topic })
	switch selected := slices.IndexFunc(s.byID[id], func(it *item) bool { return it.selected }); {
	case len(owners) > 0:
	case !s.coversTopic(o.Topic):
		return
	case selected >= 0: // a copy that no table knows, as on a dead-letter topic
		owners = s.byID[id][selected : selected+1]
	default:
		owners = []*item{s.item(&Item{Topic: o.Topic, ID: id})}
	}
	switch selected := slices.IndexFunc(owners, func(it *item) bool { return it.selected }); {
	case selected < 0:
	case slices.ContainsFunc(owners, func(it *item) bool { return !it.selected }):
		s.doubtf("object %s in the payload store may belong to another event with the ID %q: check it, or erase by ID", name, id)
	default:
		for _, it := range owners {
			it.add(place{
				Place: Place{Service: service.Name, Name: "payload store", State: "uploaded"}, stage: inPayloadStore,
				erase: func(ctx context.Context) error {
					ctx, cancel := context.WithTimeout(ctx, payloadTimeout)
					defer cancel()
					return service.Payloads.Delete(ctx, name)
				},
			})
		}
	}
}
