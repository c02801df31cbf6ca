// Package stops sends SIGTERM to a real service again and again, while its handlers run statements through pgx.
package stops
