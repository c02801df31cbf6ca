package board_test

import (
	"context"
	"database/sql"
	"fmt"
	"log/slog"
	"maps"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"github.com/seambus/seambus/bus/bustest"
	"github.com/seambus/seambus/examples/fulfillment/contract"
	"github.com/seambus/seambus/examples/notifications/board"
	"github.com/seambus/seambus/internal/testkit/await"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func quiet() *slog.Logger { return slog.New(slog.DiscardHandler) }

// audience collects the changes that it receives.
type audience struct {
	mu       sync.Mutex
	history  []board.Change
	received []board.Change
	counts   map[string]int
}

func (a *audience) Begin(_ string, history []board.Change, _ int64, counts map[string]int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.history, a.counts = history, maps.Clone(counts)
	if a.counts == nil {
		a.counts = make(map[string]int)
	}
}

func (a *audience) Publish(changes []board.Change) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, c := range changes {
		a.received = append(a.received, c)
		board.Count(a.counts, c)
	}
}

func (a *audience) all() ([]board.Change, map[string]int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return append([]board.Change(nil), a.received...), maps.Clone(a.counts)
}

func changed(order int64, version uint64, status string) contract.OrderStatusChanged {
	return contract.OrderStatusChanged{ID: fmt.Sprintf("%d-%d", order, version), OrderID: order, Version: version, Status: status}
}

// newBoard returns a board with its own database. The kit runs its bus.
func newBoard(t *testing.T, k *bustest.Kit, db *sql.DB, hot board.Cache) *board.Board {
	t.Helper()
	b, err := board.New(t.Context(), db, k.Transport(), hot, k.BusOptions()...)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// follow runs Follow until stop is called.
func follow(t *testing.T, b *board.Board, to board.Audience) (stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- b.Follow(ctx, to, quiet()) }()
	return func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	}
}

func TestJournalHasEachChangeOnceAndNoStaleOnes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		k := bustest.New(t)
		db := k.NewDB()
		b := newBoard(t, k, db, nil)
		k.Run(b.Bus().Run)
		k.Start()
		synctest.Wait()
		a := new(audience)
		stop := follow(t, b, a)
		synctest.Wait()

		k.Duplicate(1)
		k.Record(contract.Orders, changed(7, 2, contract.Ready))
		k.Settle()
		k.Record(contract.Orders, changed(7, 1, contract.Preparing)) // stale
		k.Record(contract.Fulfillment, contract.FulfillmentStarted{OrderID: 7, Version: 2})
		k.Record(contract.Orders, changed(7, 3, contract.PickedUp), changed(8, 1, contract.Preparing))
		k.Settle()
		await.Virtual(time.Second)

		received, counts := a.all()
		var order7 []string
		for _, c := range received {
			if c.Order == 7 {
				order7 = append(order7, fmt.Sprint(c.Type, c.From, ">", c.Status, c.Version))
			}
		}
		want := "[order.status_changed>ready2 fulfillment.started>0 order.status_changedready>picked_up3]"
		other := "[order.status_changed>ready2 order.status_changedready>picked_up3 fulfillment.started>0]" // another topic
		if got := fmt.Sprint(order7); got != want && got != other {
			t.Errorf("received %s, want %s", got, want)
		}
		if counts[contract.Ready] != 0 || counts[contract.PickedUp] != 1 || counts[contract.Preparing] != 1 {
			t.Errorf("counts %v", counts)
		}
		k.Skipped().Group(board.Group).Want(2)
		stop()
		if table, _, err := b.Lag(t.Context()); err != nil || table != 0 {
			t.Errorf("after its end the table is %d behind, %v", table, err)
		}
	})
}

// Each change is handled by one of the two processes.
func TestEachProcessPassesEachChangeToItsAudience(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		k := bustest.New(t)
		db := k.NewDB()
		boards, audiences := []*board.Board{newBoard(t, k, db, nil), newBoard(t, k, db, nil)}, []*audience{{}, {}}
		for _, b := range boards {
			k.Run(b.Bus().Run)
		}
		k.Start()
		for i, b := range boards {
			<-b.Bus().Ready()
			t.Cleanup(follow(t, b, audiences[i]))
		}
		synctest.Wait()
		k.Record(contract.Orders, changed(7, 1, contract.Preparing))
		k.Settle()
		synctest.Wait()
		for i, a := range audiences {
			if received, _ := a.all(); len(received) != 1 {
				t.Errorf("process %d has passed on %v, want one change", i, received)
			}
		}
	})
}

// The page shows the same after a crash at any point, whether or not the table was synchronised.
func TestBoardSurvivesEveryCrash(t *testing.T) {
	t.Parallel()
	bustest.EveryCrash(t, func(t *testing.T, k *bustest.Kit) {
		db := k.NewDB()
		a := new(audience)
		k.Run(func(ctx context.Context) error {
			b, err := board.New(ctx, db, k.Transport(), nil, k.BusOptions()...)
			if err != nil {
				return err
			}
			inner, cancel := context.WithCancel(ctx)
			done := make(chan error, 1)
			go func() { done <- b.Follow(inner, a, quiet()) }()
			err = b.Bus().Run(ctx)
			cancel()
			<-done
			return err
		})
		k.Start()
		synctest.Wait()
		for version, status := range contract.Statuses() {
			for order := range int64(3) {
				k.Record(contract.Orders, changed(order, uint64(version+1), status))
			}
		}
		k.Settle()
		await.Virtual(5 * time.Second) // the changes are read and the table is synchronised
		var rows, lines int
		err := db.QueryRowContext(t.Context(), `SELECT (SELECT count(*) FROM board_orders WHERE status = 'delivered' AND version = 4),
			(SELECT count(*) FROM board_journal)`).Scan(&rows, &lines)
		if err != nil || rows != 3 || lines != 12 {
			t.Errorf("%d orders delivered of 3, %d lines of 12, %v", rows, lines, err)
		}
		if _, counts := a.all(); counts[contract.Delivered] != 3 || counts[contract.Preparing] != 0 {
			t.Errorf("counts %v", counts)
		}
	})
}

// An event with an unknown status is a contract break. It does not appear on the board, and later
// events of the order do.
func TestContractBreakStaysOffTheBoard(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		k := bustest.New(t)
		b := newBoard(t, k, k.NewDB(), nil)
		k.Run(b.Bus().Run)
		k.Start()
		synctest.Wait()
		k.Record(contract.Orders, changed(7, 1, contract.Preparing), changed(7, 2, "vanished"), changed(7, 3, contract.Ready))
		k.Settle()
		got, err := b.Order(t.Context(), 7)
		if err != nil || got.Status != contract.Ready || len(got.Changes) != 2 || got.Source != board.FromSQL {
			t.Errorf("%+v, %v", got, err)
		}
		for _, c := range got.Changes {
			if c.EventID == "" || c.At.IsZero() {
				t.Errorf("%+v", c)
			}
		}
	})
}

// An interrupt before the board has started is not an error.
func TestFollowReturnsNoErrorIfItsContextHasEnded(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		k := bustest.New(t)
		b := newBoard(t, k, k.NewDB(), nil)
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		if err := b.Follow(ctx, &audience{}, quiet()); err != nil {
			t.Error(err)
		}
	})
}
