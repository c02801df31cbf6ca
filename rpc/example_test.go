package rpc_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"time"

	_ "modernc.org/sqlite"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/rpc"
	"github.com/seambus/seambus/transport/memory"
)

type QuoteWanted struct{ City string }

func (QuoteWanted) EventType() string    { return "quote.wanted" }
func (QuoteWanted) PartitionKey() string { return "" }

type Quote struct{ Cents int64 }

func (Quote) EventType() string    { return "quote" }
func (Quote) PartitionKey() string { return "" }

var GetQuote = rpc.NewMethod[QuoteWanted, Quote](
	event.NewTopic("quotes", QuoteWanted{}),
	event.NewTopic("quote-replies", Quote{}, rpc.Error{}))

var ErrNoRoute = rpc.Error{Code: "no_route", Message: "we do not deliver there"}

func quote(_ context.Context, q QuoteWanted) (Quote, error) {
	if q.City == "Atlantis" {
		return Quote{}, ErrNoRoute
	}
	return Quote{Cents: 490}, nil
}

// One process is both the caller and the responder here. Usually they are different services.
func Example() {
	dir, err := os.MkdirTemp("", "shop")
	exitOn(err)
	defer os.RemoveAll(dir)
	db, err := sql.Open("sqlite", "file:"+filepath.Join(dir, "shop.db")+"?_pragma=journal_mode(WAL)&_pragma=busy_timeout(10000)&_txlock=immediate")
	exitOn(err)
	defer db.Close()
	broker := memory.New()
	defer broker.Close()
	box, err := outbox.New(db, broker)
	exitOn(err)
	in, err := inbox.New(db)
	exitOn(err)
	b, err := bus.New(broker, bus.WithOutbox(box), bus.WithInbox(in))
	exitOn(err)

	exitOn(GetQuote.Handle(b, box, "shipping", quote))
	quotes := GetQuote.Client(b)

	ctx, stop := context.WithTimeout(context.Background(), time.Minute)
	go func() {
		defer stop()
		reply, err := quotes.Call(ctx, QuoteWanted{City: "Oslo"})
		fmt.Println(reply.Cents, err)
		_, err = quotes.Call(ctx, QuoteWanted{City: "Atlantis"})
		fmt.Println(errors.Is(err, ErrNoRoute), err)
	}()
	exitOn(b.Run(ctx))
	// Output:
	// 490 <nil>
	// true rpc: call "quote.wanted": no_route: we do not deliver there
}

func exitOn(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
