package main

import (
	"crypto/rand"
	"database/sql"
	_ "embed"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/examples/internal/apart"
	"github.com/seambus/seambus/examples/internal/sqlitefile"
	"github.com/seambus/seambus/transport/kafka"
	"github.com/seambus/seambus/transport/memory"
	"github.com/seambus/seambus/transport/sqs"
)

// defaultConfig is used without --config. Environment variables do not change it.
//
//go:embed memory.yaml
var defaultConfig []byte

// boardDB is the page's database.
type boardDB struct{ *sql.DB }

func newBoardDB(dir directory) (boardDB, func(), error) {
	db, closeDB, err := sqlitefile.Open(filepath.Join(string(dir), "notifications.db"))
	return boardDB{db}, closeDB, err
}

// newConfig reads the configuration of the page's bus and its broker.
func newConfig(o options, dir directory, db boardDB) (*config.Config, error) {
	load := func(opts ...config.Option) (*config.Config, error) {
		opts = append(opts, config.WithDrivers(memory.Driver, kafka.Driver, sqs.Driver), config.WithDatabase("board", db.DB),
			config.WithBusOptions(bus.WithOneMachine())) // all processes open the same file
		if o.config == "" {
			return config.Parse("memory.yaml", defaultConfig, append(opts, config.WithEnvironment([]string{}))...)
		}
		return config.Load(o.config, opts...)
	}
	cfg, err := load()
	if err != nil {
		return nil, err
	}
	prefix, err := newPrefix(dir)
	if err != nil {
		return nil, err
	}
	return load(config.WithSet(apart.Names(cfg.Transport.Settings, prefix)))
}

// newPrefix returns the prefix of all names on the broker. Runs with the same databases have the
// same prefix.
func newPrefix(dir directory) (string, error) {
	path := filepath.Join(string(dir), "prefix")
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		text = []byte("run-" + strings.ToLower(rand.Text()[:8]) + "-")
		err = os.WriteFile(path, text, 0o600)
	}
	if err != nil {
		return "", fmt.Errorf("--keep: %w", err)
	}
	return string(text), nil
}
