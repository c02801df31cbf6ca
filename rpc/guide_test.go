package rpc_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/bustest"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/rpc"
)

func registerShipping(b *bus.Bus, box *outbox.Outbox) error {
	return GetQuote.Handle(b, box, "shipping", quote)
}

func quoteHandler(b *bus.Bus) http.HandlerFunc {
	quotes := GetQuote.Client(b)
	return func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithTimeout(r.Context(), 5*time.Second)
		defer cancel()
		reply, err := quotes.Call(ctx, QuoteWanted{City: r.FormValue("city")})
		switch {
		case errors.Is(err, ErrNoRoute):
			http.Error(w, "we do not deliver there", http.StatusUnprocessableEntity)
		case err != nil:
			http.Error(w, "try again later", http.StatusServiceUnavailable)
		default:
			fmt.Fprint(w, reply.Cents)
		}
	}
}

func TestQuote(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := bustest.New(t)
		if err := registerShipping(k.Bus(), k.Outbox()); err != nil {
			t.Fatal(err)
		}
		handler := quoteHandler(k.Bus())
		k.Start()
		w := httptest.NewRecorder()
		handler(w, httptest.NewRequest(http.MethodGet, "/quote?city=Oslo", nil))
		if w.Body.String() != "490" {
			t.Errorf("got %d %s", w.Code, w.Body)
		}
	})
}

func TestExpiredReplyMatchesTheContextsError(t *testing.T) {
	t.Parallel()
	if !errors.Is(rpc.Error{Code: rpc.CodeExpired}, context.DeadlineExceeded) || errors.Is(rpc.Error{Code: rpc.CodeFailed}, context.DeadlineExceeded) {
		t.Error("only an expired request may match context.DeadlineExceeded")
	}
}
