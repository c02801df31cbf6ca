// Package cache keeps the board's current state in Redis. All processes that serve the page read it
// from there instead of SQL.
package cache

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/seambus/seambus/examples/fulfillment/contract"
	"github.com/seambus/seambus/examples/notifications/board"
)

// patience is the timeout of each Redis command. Without the cache the board still works, so it
// must not wait long for it. Parameters of the URL, such as read_timeout, override it.
const patience = 500 * time.Millisecond

// Keys in Redis. The braces put them on the same node of a cluster, so that scripts can use all of
// them.
const (
	metaKey  = "{seambus:board}:meta"
	cardsKey = "{seambus:board}:cards"
	doneKey  = "{seambus:board}:done"
)

// apply adds changes in one step, so readers see all of them or none.
//
//nolint:dupword // Lua repeats "end"
var apply = redis.NewScript(`
local meta, cards, done = KEYS[1], KEYS[2], KEYS[3]
local epoch, after, keep = ARGV[1], tonumber(ARGV[2]), tonumber(ARGV[3])
if redis.call('HGET', meta, 'epoch') ~= epoch then return -1 end
local at = tonumber(redis.call('HGET', meta, 'seq'))
if at < after then return -1 end
for i = 4, #ARGV, 4 do
  local seq = tonumber(ARGV[i])
  if seq > at then
    if ARGV[i+3] ~= '' then
      redis.call('HSET', cards, ARGV[i+1], ARGV[i+3])
      if ARGV[i+2] == '1' then
        redis.call('ZADD', done, seq, ARGV[i+1])
      else
        redis.call('ZREM', done, ARGV[i+1])
      end
    end
    at = seq
  end
end
local old = redis.call('ZRANGE', done, 0, -keep - 1)
for _, order in ipairs(old) do
  redis.call('ZREM', done, order)
  redis.call('HDEL', cards, order)
end
redis.call('HSET', meta, 'seq', at)
return at
`)

// Redis is a board.Cache. It is safe for concurrent use.
type Redis struct{ client *redis.Client }

var _ board.Cache = (*Redis)(nil)

// LogTo sends the log messages of the Redis library to log, at debug level. The board itself
// reports what matters. The library has one logger for the whole process, so only the main function
// should call LogTo.
func LogTo(log *slog.Logger) { redis.SetLogger(libraryLog{log}) }

type libraryLog struct{ *slog.Logger }

func (l libraryLog) Printf(ctx context.Context, format string, args ...any) {
	l.DebugContext(ctx, fmt.Sprintf(format, args...))
}

// Open returns the cache at a URL of the form redis://user:password@host:port/db. It does not wait
// for the server.
func Open(url string) (*Redis, func(), error) {
	o, err := redis.ParseURL(url)
	if err != nil {
		return nil, nil, errors.New("--cache: want redis://[user:password@]host:port[/db]") // do not print the URL, because it may contain a password
	}
	o.DialTimeout, o.PoolTimeout = cmp.Or(o.DialTimeout, patience), cmp.Or(o.PoolTimeout, patience)
	o.ReadTimeout, o.WriteTimeout = cmp.Or(o.ReadTimeout, patience), cmp.Or(o.WriteTimeout, patience)
	o.MaxRetries, o.PoolSize = -1, 8 // the board repeats failed calls itself
	c := redis.NewClient(o)
	return &Redis{c}, func() { _ = c.Close() }, nil
}

// Seq implements board.Cache.
func (r *Redis) Seq(ctx context.Context, epoch string) (int64, error) {
	meta, err := r.client.HGetAll(ctx, metaKey).Result()
	if err != nil {
		return 0, fmt.Errorf("cache: %w", err)
	}
	return seqOf(meta, epoch)
}

func seqOf(meta map[string]string, epoch string) (int64, error) {
	seq, err := strconv.ParseInt(meta["seq"], 10, 64)
	if err != nil || meta["epoch"] != epoch {
		return 0, board.ErrCold
	}
	return seq, nil
}

// Apply implements board.Cache.
func (r *Redis) Apply(ctx context.Context, epoch string, after int64, changes []board.Change) error {
	args := []any{epoch, after, board.MaxDone}
	for _, c := range changes {
		card, final := "", "0"
		if c.Status != "" {
			text, err := json.Marshal(board.Card{Order: c.Order, Status: c.Status, Version: c.Version, Seq: c.Seq, At: c.At})
			if err != nil {
				return fmt.Errorf("cache: %w", err)
			}
			card = string(text)
		}
		if c.Status == contract.Delivered {
			final = "1"
		}
		args = append(args, c.Seq, c.Order, final, card)
	}
	at, err := apply.Run(ctx, r.client, []string{metaKey, cardsKey, doneKey}, args...).Int64()
	switch {
	case err != nil:
		return fmt.Errorf("cache: %w", err)
	case at < 0:
		return board.ErrCold
	}
	return nil
}

// Replace implements board.Cache.
func (r *Redis) Replace(ctx context.Context, s board.Snapshot) error {
	_, err := r.client.TxPipelined(ctx, func(p redis.Pipeliner) error {
		p.Del(ctx, metaKey, cardsKey, doneKey)
		p.HSet(ctx, metaKey, "epoch", s.Epoch, "seq", s.Seq)
		for _, c := range s.Cards {
			text, err := json.Marshal(c)
			if err != nil {
				return err
			}
			p.HSet(ctx, cardsKey, c.Order, text)
			if c.Status == contract.Delivered {
				p.ZAdd(ctx, doneKey, redis.Z{Score: float64(c.Seq), Member: c.Order})
			}
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("cache: %w", err)
	}
	return nil
}

// Snapshot implements board.Cache.
func (r *Redis) Snapshot(ctx context.Context) (s board.Snapshot, err error) {
	var meta, cards *redis.MapStringStringCmd
	_, err = r.client.TxPipelined(ctx, func(p redis.Pipeliner) error {
		meta, cards = p.HGetAll(ctx, metaKey), p.HGetAll(ctx, cardsKey)
		return nil
	})
	if err != nil {
		return s, fmt.Errorf("cache: %w", err)
	}
	s.Epoch, s.Cards = meta.Val()["epoch"], make([]board.Card, 0, len(cards.Val()))
	if s.Seq, err = seqOf(meta.Val(), s.Epoch); err != nil {
		return s, err
	}
	for _, text := range cards.Val() {
		var c board.Card
		if err := json.Unmarshal([]byte(text), &c); err != nil {
			return s, fmt.Errorf("cache: %w", err)
		}
		s.Cards = append(s.Cards, c)
	}
	slices.SortFunc(s.Cards, func(a, b board.Card) int { return cmp.Compare(b.Seq, a.Seq) })
	if limit := board.MaxLive + board.MaxDone; len(s.Cards) > limit {
		s.Cards = s.Cards[:limit]
	}
	return s, nil
}

// Card implements board.Cache.
func (r *Redis) Card(ctx context.Context, epoch string, order int64) (c board.Card, seq int64, err error) {
	var meta *redis.MapStringStringCmd
	var card *redis.StringCmd
	_, err = r.client.TxPipelined(ctx, func(p redis.Pipeliner) error {
		meta, card = p.HGetAll(ctx, metaKey), p.HGet(ctx, cardsKey, strconv.FormatInt(order, 10))
		return nil
	})
	if err != nil { // also redis.Nil: the cache does not have every order
		return c, 0, fmt.Errorf("cache: %w", err)
	}
	if seq, err = seqOf(meta.Val(), epoch); err != nil {
		return c, 0, err
	}
	if err := json.Unmarshal([]byte(card.Val()), &c); err != nil {
		return c, 0, fmt.Errorf("cache: %w", err)
	}
	return c, seq, nil
}
