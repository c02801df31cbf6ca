// Package invoices declares the topic of the recorded contract files. Its types use each part of a
// contract. Do not change them: tests compare them with the files of earlier releases.
package invoices

import (
	"time"

	"github.com/seambus/seambus/event"
)

// Topic has a type with a key and an old schema version, and a type with neither.
var Topic = event.NewTopic("invoices", issued{}, dayClosed{}).
	WithUpgrades(event.Upgrade(func(old issuedV1) issued { return issued{ID: old.ID, Cents: 100 * old.Euros} }))

type issued struct {
	ID       string            `json:"id" jsonschema:"the number on the invoice"`
	Cents    int64             `json:"cents"`
	Currency currency          `json:"currency"`
	Due      *time.Time        `json:"due"`
	Lines    []line            `json:"lines"`
	Labels   map[string]string `json:"labels,omitempty"`
	PDF      []byte            `json:"pdf,omitempty"`
}

func (issued) EventType() string      { return "invoice.issued" }
func (issued) SchemaVersion() string  { return "2" }
func (e issued) PartitionKey() string { return e.ID }

type line struct {
	Count uint16  `json:"count"`
	Tax   float64 `json:"tax,omitzero"`
}

type currency string

func (currency) Enum() []any { return []any{"EUR", "USD"} }

type issuedV1 struct {
	ID    string `json:"id"`
	Euros int64  `json:"euros"`
}

func (issuedV1) EventType() string      { return "invoice.issued" }
func (e issuedV1) PartitionKey() string { return e.ID }

type dayClosed struct {
	Balanced bool `json:"balanced"`
}

func (dayClosed) EventType() string    { return "day.closed" }
func (dayClosed) PartitionKey() string { return "" }
