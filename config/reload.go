package config

import (
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync"

	"github.com/seambus/seambus/config/internal/file"
	"github.com/seambus/seambus/internal/safetext/password"
	"github.com/seambus/seambus/transport"
)

// reloading returns a function that calls read. A file may be missing or empty while it is being
// replaced. So if read fails, the function logs that and returns the last good value.
func reloading[T any](last T, log *slog.Logger, key string, read func() (T, error)) func() T {
	var mu sync.Mutex
	return func() T {
		mu.Lock()
		defer mu.Unlock()
		if fresh, err := read(); err != nil {
			log.Warn("credentials cannot be read again, using the previous ones", "key", key, "error", err)
		} else {
			last = fresh
		}
		return last
	}
}

// reloadLink returns a function that returns l with the credentials that are now in the files that
// its text refers to. Nothing else changes, because all connections of a pool must see the same tables.
func (in *inner) reloadLink(l Link, text string, trusted bool, key string) func() Link {
	if l.Scheme == sqliteScheme || !strings.Contains(text, "${file:") {
		return nil
	}
	return reloading(l, in.logger, key, func() (Link, error) {
		fresh, err := parseLink(&file.Resolver{Env: in.env}, text, trusted)
		if err != nil {
			return l, err
		}
		if fresh.Scheme != l.Scheme || fresh.Host != l.Host || fresh.Name != l.Name {
			return l, errors.New("now specifies another server or database: restart the program to use it")
		}
		credential := func(name string) bool { return password.IsSecret(name) || name == "user" }
		credentials := fresh.without(func(name string) bool { return !credential(name) })
		fresh.query = slices.Concat(l.without(credential).query, credentials.query)
		return fresh, fresh.check()
	})
}

// reloadTransport returns the function for [transport.Needs] Reload, or nil if the configuration
// refers to no file.
func (c *Config) reloadTransport(b namedTransport) func() transport.Settings {
	in := c.in()
	if !in.file.Files {
		return nil
	}
	key := strings.Join(b.path, ".")
	return reloading(b.Settings, in.logger, key, func() (transport.Settings, error) {
		// The text is parsed again, because in.file has lost a reference that stands for a whole URL.
		t, problems := file.ReadTransport[Config](in.source(false), b.path)
		switch {
		case len(problems) > 0:
			return nil, sorted(in.name, problemsOf(problems))
		case t.Name != b.Name:
			return nil, errors.New("now specifies another transport: restart the program to use it")
		}
		return t.Settings, nil
	})
}
