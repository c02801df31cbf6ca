-- The tables of the recipes, for PostgreSQL and SQLite. Times are in Unix seconds.

-- unique.go
CREATE TABLE IF NOT EXISTS invoices (customer TEXT, month TEXT, PRIMARY KEY (customer, month));
CREATE TABLE IF NOT EXISTS customers (id TEXT PRIMARY KEY, balance BIGINT NOT NULL);

-- schedules.go
CREATE TABLE IF NOT EXISTS schedules (id TEXT PRIMARY KEY, rule TEXT NOT NULL, zone TEXT NOT NULL, due BIGINT);

-- fanin.go
CREATE TABLE IF NOT EXISTS batches (id TEXT PRIMARY KEY, missing INTEGER NOT NULL, ended BOOLEAN NOT NULL);

-- tenants.go
CREATE TABLE IF NOT EXISTS turns (tenant TEXT PRIMARY KEY, due BIGINT NOT NULL);

-- polling.go
CREATE TABLE IF NOT EXISTS videos (id TEXT PRIMARY KEY, address TEXT NOT NULL);

-- export.go
CREATE TABLE IF NOT EXISTS exports (
  id TEXT PRIMARY KEY, state TEXT NOT NULL, done INTEGER NOT NULL, result TEXT NOT NULL, changed BIGINT NOT NULL
);
