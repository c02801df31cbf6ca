package system

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/seambus/seambus/internal/db/dbschema"
	"github.com/seambus/seambus/transport"
)

// part adds facts to a service. All services of these tests use the topic orders.
type part func(*Service)

func service(name string, parts ...part) Service {
	s := Service{Name: name, File: name + ".yaml", Inbox: name}
	for _, add := range parts {
		add(&s)
	}
	return s
}

// ends returns the places on these brokers. The broker "?" has not answered, and "b@a" has the address a.
func ends(group string, brokers []string) (all []End) {
	for _, b := range brokers {
		e := End{Name: b}
		if id, address, _ := strings.Cut(b, "@"); b != "?" {
			e.Identity = transport.Identity{Topic: id, Group: id + " " + group, Address: address}
		}
		all = append(all, e)
	}
	return all
}

func reads(group string, brokers ...string) part {
	return func(s *Service) {
		s.Subscriptions = append(s.Subscriptions, Subscription{Subscription: transport.Subscription{Topic: "orders", Group: group}, Ends: ends(group, brokers), Declared: true})
	}
}

func publishes(brokers ...string) part {
	return func(s *Service) {
		s.Outboxes = []Outbox{{ID: s.Name, Relays: true, Topics: []string{"orders"}}}
		s.Sends = map[string][]End{"orders": ends("", brokers)}
	}
}

func starved(s *Service)       { s.Subscriptions[0].Starved = true }
func emptyOutbox(s *Service)   { s.Outboxes[0].Topics = nil }
func withInbox(id string) part { return func(s *Service) { s.Inbox = id } }

// inCode makes the subscription one that only the inbox knows.
func inCode(processes, members int) part {
	return func(s *Service) {
		sub := &s.Subscriptions[0]
		sub.Declared, sub.Processes, sub.Ends[0].Members = false, processes, members
	}
}

func listed(groups map[string]int) part {
	return func(s *Service) { s.Sends["orders"][0].Groups = groups }
}

func recordsInto(outbox string) part {
	return func(s *Service) { s.Outboxes[0].ID, s.Outboxes[0].Relays = outbox, false }
}

func pool(server string, size int, pooled bool) part {
	return func(s *Service) {
		limits := []dbschema.Limit{{ID: server, Of: "the server", Connections: 100}}
		s.Pools = append(s.Pools, dbschema.Pool{Database: "main", Size: size, Server: dbschema.Server{Limits: limits, Pooled: pooled}})
	}
}

func TestRightSystemsHaveNoFinding(t *testing.T) {
	t.Parallel()
	for name, services := range map[string][]Service{
		"a producer and two groups":   {service("shop", publishes("a")), service("billing", reads("billing", "a"), starved), service("mail", reads("mail", "a"))},
		"a web process and a worker":  {service("web", reads("shop", "a"), withInbox("db")), service("worker", reads("shop", "a"), withInbox("db"), publishes("a"))},
		"a web process without relay": {service("web", publishes("memory"), recordsInto("worker")), service("worker", publishes("a"), reads("shop", "a"), starved), service("mail", reads("mail", "a"))},
		"one service without inbox":   {service("mail", reads("mail", "a"), withInbox("")), service("mail", reads("mail", "a"), withInbox(""))},
		"the producer moves first":    {service("shop", publishes("a", "b")), service("billing", reads("billing", "a"), starved)},
		"the group moves first":       {service("shop", publishes("a")), service("billing", reads("billing", "a", "b"), starved)},
		"the producer ends first":     {service("shop", publishes("b")), service("billing", reads("billing", "a", "b"), starved)},
		"the group ends first":        {service("shop", publishes("a", "b")), service("billing", reads("billing", "b"), starved)},
		"the producer is not given":   {service("billing", reads("billing", "a"), starved), service("mail", reads("mail", "a"), starved)},
		"the same names on two brokers": {
			service("shop", publishes("a")), service("billing", reads("billing", "a")), service("shop2", publishes("b")), service("billing2", reads("billing", "b"), starved),
		},
		"a shared inbox and two brokers": {
			service("shop", publishes("a", "c"), listed(map[string]int{})), service("billing", reads("billing", "a"), withInbox("db")),
			service("mail", reads("billing", "b"), inCode(1, 0), starved, withInbox("db")),
		},
		"pools that just fit":  {service("shop", pool("x", 20, false), pool("x", 20, false)), service("billing", pool("x", 20, false))},
		"pools on two servers": {service("shop", pool("x", 50, false)), service("billing", pool("y", 50, false))},
	} {
		if found := Compare(services); found != nil {
			t.Errorf("%s: %v", name, found)
		}
	}
}

func TestEachFindingHasItsLevelAndNamesBothFiles(t *testing.T) {
	t.Parallel()
	mail, shop := service("mail", reads("notify", "a")), service("shop", publishes("a"))
	for name, c := range map[string]struct {
		level    Level
		kind     string
		services []Service // the finding is about the first two
	}{
		"a copied service":              {Critical, "divided", []Service{mail, service("sms", reads("notify", "a"))}},
		"a copy that has kept its name": {Critical, "divided", []Service{mail, service("sms", reads("notify", "a"), func(s *Service) { s.Name = "mail" })}},
		"a copy in a change of broker":  {Critical, "divided", []Service{mail, service("sms", reads("notify", "a", "b"))}},
		"a copy that the broker counts": {Critical, "divided", []Service{mail, service("sms", reads("notify", "a"), inCode(1, 2))}},
		"a copy that may be killed":     {Warning, "divided", []Service{mail, service("sms", reads("notify", "a"), inCode(1, 1))}},
		"a copy without inbox":          {Warning, "divided", []Service{mail, service("sms", reads("notify", "a"), withInbox(""))}},
		"a group that has moved":        {Unknown, "divided", []Service{mail, service("monolith", reads("notify", "a"), inCode(0, 2))}},
		"a broker that does not answer": {Unknown, "divided", []Service{mail, service("sms", reads("notify", "?"))}},
		"brokers with the same name":    {Unknown, "divided", []Service{service("mail", reads("notify", "a@x")), service("sms", reads("notify", "a@y"))}},

		"another broker":               {Critical, "unfed", []Service{shop, service("billing", reads("billing", "b"), starved)}},
		"no queue":                     {Critical, "unfed", []Service{service("shop", publishes()), service("billing", reads("billing", "b"), starved)}},
		"only one group is cut off":    {Critical, "unfed", []Service{shop, service("billing", reads("billing", "b"), starved), mail}},
		"a separate relay":             {Critical, "unfed", []Service{service("shop", publishes("a"), recordsInto("x")), service("billing", reads("billing", "b"), starved)}},
		"a log that no group reads":    {Warning, "unfed", []Service{service("shop", publishes("a"), listed(map[string]int{})), service("billing", reads("billing", "b"))}},
		"a group that has left alone":  {Warning, "unfed", []Service{service("shop", publishes("a"), listed(map[string]int{"billing": 0})), service("billing", reads("billing", "b"))}},
		"both partners are not given":  {Unknown, "unfed", []Service{service("shop", publishes("a"), listed(map[string]int{"mail": 0})), service("billing", reads("billing", "b"))}},
		"a second system, still empty": {Unknown, "unfed", []Service{shop, service("mail2", reads("notify", "b"), starved), mail}},
		"a second producer, still empty": {
			Unknown, "unfed", []Service{shop, service("billing", reads("billing", "b"), starved), mail, service("shop2", publishes("b"), emptyOutbox)},
		},
		"its own producer, still empty": {Unknown, "unfed", []Service{shop, service("billing", reads("billing", "b"), starved, publishes("b"), emptyOutbox), mail}},
		"a misspelt topic":              {Unknown, "unfed", []Service{shop, service("billing", reads("billing", "a"), starved, func(s *Service) { s.Subscriptions[0].Topic = "order" })}},
		"a silent broker":               {Unknown, "unfed", []Service{shop, service("billing", reads("billing", "?"), starved)}},
		"before the first event":        {Unknown, "unfed", []Service{service("shop", publishes("a"), emptyOutbox), service("billing", reads("billing", "b"), starved)}},

		"one connection too many": {Warning, "connections", []Service{service("shop", pool("x", 20, false), pool("x", 20, false)), service("billing", pool("x", 21, false))}},
		"behind a pooler":         {Unknown, "connections", []Service{service("shop", pool("x", 80, true)), service("billing", pool("x", 40, false))}},
	} {
		found := Compare(c.services)
		lacks := func(s Service) bool { return !strings.Contains(fmt.Sprint(found), s.File) }
		if len(found) != 1 || found[0].Level != c.level || found[0].Kind != c.kind || found[0].Remedy == "" || slices.ContainsFunc(c.services[:2], lacks) {
			t.Errorf("%s: want level %d of %s, got %#v", name, c.level, c.kind, found)
		}
	}
}

func TestAnUnreadInboxIsUnknown(t *testing.T) {
	t.Parallel()
	unread := func(s *Service) {
		s.Inbox, s.InboxUnknown, s.Unread = "", true, []Unread{{"inbox", errors.New("no answer")}}
	}
	found := Compare([]Service{service("mail", reads("notify", "a")), service("sms", reads("notify", "a"), unread)})
	if len(found) != 1 || found[0].Level != Unknown || !strings.Contains(found[0].String(), "no answer") {
		t.Errorf("%#v", found)
	}
}

// onSQS makes each broker of a service a queue without SNS.
func onSQS(s *Service) {
	all := [][]End{s.Sends["orders"]}
	for _, sub := range s.Subscriptions {
		all = append(all, sub.Ends)
	}
	for _, some := range all {
		for i := range some {
			some[i].Kind, some[i].Transport, some[i].Group = "sqs", "aws", some[i].Topic
		}
	}
}

func TestSecondGroupOnSQSNeedsSNS(t *testing.T) {
	t.Parallel()
	quiet, shop := service("shop", publishes("a"), emptyOutbox, onSQS), service("shop", publishes("a"), onSQS)
	billing, mail := service("billing", reads("billing", "a"), starved, onSQS), service("mail", reads("mail", "b"), starved, onSQS)
	if found := Compare([]Service{quiet, billing}); found != nil {
		t.Errorf("one group: %v", found)
	}
	for name, c := range map[string]struct {
		level    Level
		services []Service
	}{
		"before the first event":       {Warning, []Service{quiet, billing, mail}},
		"after it":                     {Critical, []Service{shop, billing, mail}},
		"the second group has a relay": {Warning, []Service{shop, billing, service("mail", reads("mail", "b"), starved, publishes("b"), emptyOutbox, onSQS)}},
		"the first group is not given": {Unknown, []Service{quiet, mail}},
	} {
		found := Compare(c.services)
		if len(found) != 1 || found[0].Level != c.level || found[0].Group != "mail" || found[0].Transport != "aws" {
			t.Errorf("%s: %#v", name, found)
		} else if remedy := found[0].Remedy; !strings.Contains(remedy, "SNS") || strings.Contains(remedy, "sql") {
			t.Errorf("%s: %s", name, remedy)
		}
	}
}

func TestServiceWithAnOutboxMayBeItsOwnProducer(t *testing.T) {
	t.Parallel()
	shop := service("shop", publishes("a"), emptyOutbox)
	for want, saga := range map[string]Service{
		"if the service records these events itself": service("saga", reads("checkout", "b"), starved, publishes("b"), emptyOutbox),
		"add the file of its producer":               service("saga", reads("checkout", "b"), starved),
	} {
		if found := unfedSubscriptions([]Service{shop, saga}); len(found) != 1 || !strings.HasPrefix(found[0].Remedy, want) {
			t.Errorf("found %+v, want the remedy %q", found, want)
		}
	}
}
