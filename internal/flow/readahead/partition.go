package readahead

import "cmp"

// assumedCost is the cost of a message until a subscription has read one. It is high, so that the
// first read is small.
const assumedCost = 32 << 10

// Partition counts the unfinished messages of one partition, while this process owns it.
type Partition struct {
	account     *Account
	maxMessages int
	exempt      bool

	messages, bytes int
	cost            int // of a recent message; zero before the first one
	loan            int
	full            bool // it had no room when it last asked
	closed          bool
}

// Partition adds a partition to the account. The transport stops reading it at maxMessages, so it
// borrows no more than these need. If exempt is true, only that number limits it.
func (a *Account) Partition(maxMessages int, exempt bool) *Partition {
	a.budget.mu.Lock()
	defer a.budget.mu.Unlock()
	a.partitions++
	return &Partition{account: a, maxMessages: maxMessages, exempt: exempt}
}

// Add counts messages that were read, with their total cost. It never refuses them, because they
// are in memory already.
func (p *Partition) Add(messages, bytes int) {
	a := p.account
	a.budget.mu.Lock()
	defer a.budget.mu.Unlock()
	if p.closed || messages == 0 {
		return
	}
	mean := max(1, bytes/messages)
	p.cost = max(mean, (p.cost+mean)/2) // rises at once, because a read that is too large costs more than a small one
	a.cost = p.cost
	a.messages += messages
	p.messages += messages
	p.bytes += bytes
	p.limit()
}

// Expect sizes the next read for messages of at least this cost.
func (p *Partition) Expect(cost int) {
	p.account.budget.mu.Lock()
	defer p.account.budget.mu.Unlock()
	p.cost = max(p.cost, cost)
}

// Done gives back the cost of a finished message. It reports whether a full partition has room again.
func (p *Partition) Done(bytes int) (hasRoom bool) {
	a := p.account
	a.budget.mu.Lock()
	defer a.budget.mu.Unlock()
	if p.closed {
		return false
	}
	a.messages--
	p.messages--
	p.bytes -= bytes
	a.earned = min(a.earned+earnRate*bytes, a.budget.bytes)
	if hasRoom = p.room() > 0 && p.full; hasRoom {
		p.full = false
	}
	return hasRoom
}

// Close gives back all that the partition holds. Later calls of Add, Done and Close have no effect.
func (p *Partition) Close() {
	a := p.account
	a.budget.mu.Lock()
	defer a.budget.mu.Unlock()
	if p.closed {
		return
	}
	a.partitions--
	a.messages -= p.messages
	a.lend(-p.loan)
	p.messages, p.bytes, p.loan, p.closed = 0, 0, 0, true
}

// Room returns how many messages the next read may ask for, and their expected cost. While bytes
// limit the partition, it returns zero until half of them are free, so that reads are not tiny.
//
// Room can also appear without a call of Done, when other partitions repay their loans. So the caller
// must ask again from time to time.
func (p *Partition) Room() (messages, bytes int) {
	p.account.budget.mu.Lock()
	defer p.account.budget.mu.Unlock()
	messages = p.room()
	p.full = messages == 0
	return messages, messages * p.expectedCost()
}

// Full is [Partition.Room] for a client that fetches by itself. It returns true from when the
// partition reaches its limit until it has room again.
func (p *Partition) Full() bool {
	p.account.budget.mu.Lock()
	defer p.account.budget.mu.Unlock()
	p.full = (p.full || p.bytes >= p.limit()) && p.room() == 0
	return p.full
}

// Step returns how many messages such a client should fetch at a time, and their expected cost.
// That is half of what the partition may hold.
func (p *Partition) Step() (messages, bytes int) {
	p.account.budget.mu.Lock()
	defer p.account.budget.mu.Unlock()
	cost := p.expectedCost()
	messages = p.maxMessages
	if !p.exempt {
		messages = min(messages, max(p.limit()/2/cost, p.workers()))
	}
	return messages, messages * cost
}

// workers returns the partition's part of the account's workers. It is at least one.
func (p *Partition) workers() int {
	partitions := max(1, p.account.partitions)
	return max(1, (p.account.workers+partitions-1)/partitions)
}

func (p *Partition) expectedCost() int { return cmp.Or(p.cost, p.account.cost, assumedCost) }

// need returns the bytes with which the partition would reach maxMessages.
func (p *Partition) need() int { return p.bytes + max(1, p.maxMessages-p.messages)*p.expectedCost() }

func (p *Partition) room() (messages int) {
	a := p.account
	if p.exempt {
		return p.maxMessages
	}
	if limit := p.limit(); p.bytes <= limit/2 || limit >= p.need() {
		messages = max(1, (limit-p.bytes)/p.expectedCost())
	}
	if workers := p.workers(); p.messages <= workers {
		messages = max(messages, 2*workers-p.messages)
	}
	// If other partitions are empty, this one feeds their workers. It at most doubles with each read,
	// because all partitions may ask at the same time.
	return max(messages, min(a.workers-a.messages, p.messages))
}

// limit adjusts the partition's loan, and returns the bytes that it may hold. A partition borrows
// up to twice its bytes, so partitions that grow together get similar parts of the pool. It repays
// what exceeds four times its bytes.
func (p *Partition) limit() int {
	a := p.account
	reserve := a.bytes() / 8 * 3 / max(1, a.partitions)
	if p.exempt || p.closed {
		return reserve
	}
	wanted := min(max(reserve+p.loan, 2*p.bytes), 4*p.bytes, p.need())
	loan := max(0, min(wanted-reserve, p.loan+a.credit()), p.bytes-reserve)
	a.lend(loan - p.loan)
	p.loan = loan
	return reserve + loan
}
