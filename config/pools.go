package config

import (
	"context"
	"database/sql"
	"errors"
	"fmt"

	"github.com/seambus/seambus/config/internal/pool"
	"github.com/seambus/seambus/internal/dialect"
)

// openDatabase opens a database that the stack owns, and checks that it answers.
func (s *Stack) openDatabase(ctx context.Context, db Database) (*sql.DB, error) {
	opener := s.config.in().pools
	if opener == nil || db.URL.Scheme != postgresScheme {
		return db.open(ctx)
	}
	settings := pool.Settings{Source: db.URL.dataSource(), MaxOpen: db.most(), Reload: db.currentSource}
	if db.MaxLifetime != nil {
		settings.MaxLifetime = *db.MaxLifetime
	}
	handle, release, err := opener.OpenPool(settings)
	if err != nil {
		return nil, fmt.Errorf("%s cannot be opened: %w", db.URL, err)
	}
	s.releases = append(s.releases, release)
	if err := dialect.Reach(ctx, handle); err != nil {
		return nil, errors.Join(fmt.Errorf("%s does not answer: %w", db.URL, err), handle.Close())
	}
	return handle, nil
}

// currentSource returns the data source name of a new connection to PostgreSQL.
func (db Database) currentSource(ctx context.Context) (string, error) {
	link, err := db.currentLink(ctx)
	if err != nil {
		return "", err
	}
	_, cancel := limitConnecting(ctx, &link) // on PostgreSQL the limit is a parameter of the link
	defer cancel()
	return link.dataSource(), nil
}
