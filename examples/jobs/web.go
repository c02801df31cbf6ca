package main

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"log"
	"net/http"
	"net/url"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/examples/watchers"
	"github.com/seambus/seambus/outbox"
)

var errMonth = errors.New("invalid month: write it as in 2026-01")

// Web registers the watcher of the cache, and returns the routes. They do not check who asks.
func (s Service) Web(b *bus.Bus) http.Handler {
	balances := watchers.NewCache(b, Balances, BalanceChanged.PartitionKey, func(ctx context.Context, id string) (cents int64, err error) {
		err = s.DB.QueryRowContext(ctx, `SELECT balance FROM customers WHERE id = $1`, id).Scan(&cents)
		return cents, err
	})
	exporter := Exporter{DB: s.DB, Outbox: s.Outbox}

	mux := http.NewServeMux()
	mux.Handle("GET /balances/{id}", show(balances.Get))
	mux.Handle("PUT /invoices/{customer}/{month}", accept(s.Outbox, func(r *http.Request, tx *sql.Tx) error {
		if _, err := time.Parse("2006-01", r.PathValue("month")); err != nil {
			return errMonth // another spelling of a month would get a second invoice
		}
		return s.Outbox.Record(r.Context(), tx, Invoices, InvoiceDue{r.PathValue("customer"), r.PathValue("month")})
	}))
	mux.Handle("PUT /documents/{id}", accept(s.Outbox, func(r *http.Request, tx *sql.Tx) error {
		return IndexSoon(r.Context(), s.Outbox, tx, r.PathValue("id"))
	}))
	mux.Handle("POST /passwords/{user}", accept(s.Outbox, func(r *http.Request, tx *sql.Tx) error {
		return s.Outbox.Record(r.Context(), tx, UrgentMails, MailDue{To: r.PathValue("user"), Subject: "your password"})
	}))
	mux.Handle("POST /newsletters/{id}", accept(s.Bulk, func(r *http.Request, tx *sql.Tx) error {
		return s.SendNewsletter(r.Context(), tx, r.PathValue("id"), r.URL.Query()["to"])
	}))
	mux.Handle("PUT /schedules/{id}", accept(s.Outbox, func(r *http.Request, tx *sql.Tx) error {
		query := r.URL.Query()
		return Schedules{s.Outbox}.Set(r.Context(), tx, Schedule{r.PathValue("id"), query.Get("rule"), query.Get("zone")}, time.Now())
	}))
	mux.Handle("POST /webhooks/{tenant}/{order}/{state}", accept(s.Outbox, func(r *http.Request, tx *sql.Tx) error {
		return RecordInTurn(r.Context(), s.Outbox, tx, WebhookDue{r.PathValue("tenant"), r.PathValue("order"), r.PathValue("state")})
	}))
	mux.Handle("POST /videos/{id}", accept(s.Outbox, func(r *http.Request, tx *sql.Tx) error {
		return s.Outbox.Record(r.Context(), tx, Videos, PollDue{r.PathValue("id"), time.Now().Add(24 * time.Hour)})
	}))
	mux.Handle("POST /exports/{id}", accept(s.Outbox, func(r *http.Request, tx *sql.Tx) error {
		return exporter.Start(r.Context(), tx, r.PathValue("id"), 3)
	}))
	mux.Handle("DELETE /exports/{id}", accept(s.Outbox, func(r *http.Request, tx *sql.Tx) error {
		return exporter.Cancel(r.Context(), tx, r.PathValue("id"))
	}))
	mux.Handle("GET /exports/{id}", show(exporter.Read))
	return mux
}

// accept runs record in a transaction, and answers 202 after the commit.
func accept(box *outbox.Outbox, record func(*http.Request, *sql.Tx) error) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if _, err := url.ParseQuery(r.URL.RawQuery); err != nil { // URL.Query would drop values silently
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		if err := box.InTx(r.Context(), func(tx *sql.Tx) error { return record(r, tx) }); err != nil {
			refuse(w, err)
			return
		}
		w.WriteHeader(http.StatusAccepted)
	}
}

// show answers with the value of the path's id.
func show[V any](read func(ctx context.Context, id string) (V, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		value, err := read(r.Context(), r.PathValue("id"))
		if err != nil {
			refuse(w, err)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		if err := json.NewEncoder(w).Encode(value); err != nil {
			log.Print(err)
		}
	}
}

func refuse(w http.ResponseWriter, err error) {
	switch {
	case errors.Is(err, sql.ErrNoRows):
		http.Error(w, "not found", http.StatusNotFound)
	case errors.Is(err, ErrSchedule), errors.Is(err, errMonth):
		http.Error(w, err.Error(), http.StatusBadRequest)
	default:
		log.Print(err)
		http.Error(w, "the request failed", http.StatusInternalServerError)
	}
}
