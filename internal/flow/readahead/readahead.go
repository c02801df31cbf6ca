// Package readahead limits the memory of the messages that consumers have read and not finished.
//
// A bus has one [Budget]. Its groups have equal shares of it, and a share has three parts:
//
//   - a quarter is for the buffers of the broker's client;
//   - three eighths are reserved for the group's partitions, in equal parts for each subscription;
//   - three eighths are a pool, from which a partition borrows while its messages pile up. If the
//     group has several subscriptions, each may borrow three quarters of it.
//
// A subscription that finishes messages may also borrow what other groups do not use. It earns this
// credit, so one that is stuck gets none. The others can still use their whole shares. The process then
// exceeds the budget until the loan is repaid, by less than three quarters.
//
// No partition waits for another one, because it can always use its reserve. It may also always
// hold two messages for each of its workers, whatever their size. So handlers stay busy, batches
// fill, and a message that is larger than the budget is delivered. Workers that would only wait for
// a connection of the inbox do not count.
package readahead

import (
	"context"
	"sync"
)

// DefaultBytes is the default size of a budget.
const DefaultBytes = 32 << 20

// Overhead is what a waiting message costs besides its content: its structs in the transport, in
// the lanes and in the watermark. It has no goroutine and no context until a worker takes it.
const Overhead = 400

// earnRate is the credit that a subscription earns with each byte that it finishes.
const earnRate = 8

// Budget is the memory that the consumers of a process share. It and its parts are safe for
// concurrent use.
type Budget struct {
	bytes int

	mu        sync.Mutex // also guards groups, accounts and partitions
	groups    map[string]*group
	borrowers int // groups that have a loan
	lent      int // sum of all loans
}

// New returns a budget of the given size.
func New(bytes int) *Budget { return &Budget{bytes: bytes, groups: make(map[string]*group)} }

type countKey struct{}

// WithMaxWaitingSet tells a transport's Open that the file sets max_waiting. The settings cannot show
// this if it has the default value.
func WithMaxWaitingSet(ctx context.Context) context.Context {
	return context.WithValue(ctx, countKey{}, true)
}

// MaxWaitingIsSet reports whether ctx comes from [WithMaxWaitingSet].
func MaxWaitingIsSet(ctx context.Context) bool { return ctx.Value(countKey{}) != nil }

type group struct {
	name     string
	accounts map[string]*Account // by topic
	lent     int                 // sum of fromPool of its accounts
}

// Account is the part of a budget for one topic and group.
type Account struct {
	budget *Budget
	group  *group
	topic  string

	users      int // calls of Open without Close
	workers    int
	partitions int
	messages   int
	lent       int // sum of the loans of its partitions
	fromPool   int // lent, but at most maxLent
	earned     int // how much it may borrow from other groups; zero while it has no loan
	cost       int // of a recent message; zero before the first one
}

// Open returns the account of a topic and a group, and adds workers to it. The caller must call
// [Account.Close] with the same number.
func (b *Budget) Open(topic, groupName string, workers int) *Account {
	b.mu.Lock()
	defer b.mu.Unlock()
	g := b.groups[groupName]
	if g == nil {
		g = &group{name: groupName, accounts: make(map[string]*Account)}
		b.groups[groupName] = g
	}
	a := g.accounts[topic]
	if a == nil {
		a = &Account{budget: b, group: g, topic: topic}
		g.accounts[topic] = a
	}
	a.users++
	a.workers += workers
	return a
}

// Reopen is [Budget.Open] without workers, for a part of a transport that outlives a subscription.
func (a *Account) Reopen() *Account { return a.budget.Open(a.topic, a.group.name, 0) }

// Close undoes one call of Open. After the last one, the others get the account's part.
func (a *Account) Close(workers int) {
	a.budget.mu.Lock()
	defer a.budget.mu.Unlock()
	a.workers -= workers
	if a.users--; a.users == 0 {
		delete(a.group.accounts, a.topic)
	}
	if a.users == 0 && len(a.group.accounts) == 0 {
		delete(a.budget.groups, a.group.name)
	}
}

// BudgetBytes returns the size of the whole budget.
func (a *Account) BudgetBytes() int { return a.budget.bytes }

// Bytes returns the account's part of its group's share, for a broker without partitions. A quarter
// of it is for the client.
func (a *Account) Bytes() int {
	a.budget.mu.Lock()
	defer a.budget.mu.Unlock()
	return a.bytes()
}

// ClientBytes returns how much the broker's client may buffer for the account. That is at least one
// message for each worker.
func (a *Account) ClientBytes() int {
	a.budget.mu.Lock()
	defer a.budget.mu.Unlock()
	return max(a.bytes()/4, a.workers*a.cost)
}

func (a *Account) share() int { return a.budget.bytes / max(1, len(a.budget.groups)) }

func (a *Account) bytes() int { return a.share() / max(1, len(a.group.accounts)) }

func (a *Account) pool() int { return a.share() / 8 * 3 }

// maxLent returns how much of the pool the account may borrow.
func (a *Account) maxLent() int {
	if len(a.group.accounts) == 1 {
		return a.pool()
	}
	return a.pool() / 4 * 3
}

// credit returns how much more the account may borrow. It is negative after a read that was too large.
func (a *Account) credit() int {
	own := min(a.pool()-a.group.lent, a.maxLent()-a.lent)
	return max(own, min(own+a.earned, a.spare()))
}

// spare returns what the whole process can still lend: all pools, and the reserves of the groups
// without a loan. A reserve is as large as a pool.
func (a *Account) spare() int {
	b := a.budget
	return (2*len(b.groups)-max(1, b.borrowers))*a.pool() - b.lent
}

// lend changes the account's loans. Loans that exceed maxLent do not take from the other accounts.
func (a *Account) lend(bytes int) {
	a.lent += bytes
	a.budget.lent += bytes
	if a.lent == 0 {
		a.earned = 0
	}
	if a.group.lent > 0 {
		a.budget.borrowers--
	}
	fromPool := min(a.lent, a.maxLent())
	a.group.lent += fromPool - a.fromPool
	a.fromPool = fromPool
	if a.group.lent > 0 {
		a.budget.borrowers++
	}
}
