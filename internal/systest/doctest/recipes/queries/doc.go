// Package queries is what sqlc generates for pgx. The example of docs/guide/handlers.md calls it.
package queries

//go:generate go run github.com/sqlc-dev/sqlc/cmd/sqlc@v1.31.1 generate
