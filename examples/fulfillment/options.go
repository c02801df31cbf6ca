package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
)

// options holds the command-line flags.
type options struct {
	transport string
	config    string
	input     string
	json      bool
	chaos     bool
	chaosSet  bool // --chaos was given explicitly
	seed      uint64
	orders    int
	producers int
	keep      string
	db        string

	console   string // address of the console; empty without --console
	serve     string
	tokenFile string
}

// maxProducers limits --producers. More of them only wait for the database.
const maxProducers = 1000

const usage = `Watch orders leave a monolith's database and be handled by a separate service.

  go run ./examples/fulfillment                        2,000 generated orders, with chaos
  go run ./examples/fulfillment --transport sql        the same, with the service's database as the broker
  go run ./examples/fulfillment --input FILE --chaos   your own changes: .jsonl, .jsonl.gz or -
  go run ./examples/fulfillment --serve :8080          place orders with HTTP requests, on loopback, until interrupted
  go run ./examples/fulfillment --console              web pages with live events and an incident to repair, until interrupted

The exit status is 0 if every promise was kept, 1 if one broke, 2 if the program could not run or had no event to check.

`

// errUsage means that the flag package has already printed the error.
var errUsage = errors.New("usage")

func parseOptions(args []string, stderr io.Writer) (options, error) {
	var o options
	fs := flag.NewFlagSet("fulfillment", flag.ContinueOnError)
	fs.SetOutput(stderr)
	fs.Usage = func() {
		fmt.Fprint(stderr, usage)
		fs.PrintDefaults()
	}
	fs.StringVar(&o.config, "config", "", "read the broker from `FILE`, for example memory.yaml, kafka.yaml or sqs.yaml in this directory. Default: see --transport")
	fs.StringVar(&o.transport, "transport", "memory", "memory, sql, kafka, nats, rabbitmq or sqs: use the file with this name in this directory")
	fs.StringVar(&o.input, "input", "", "replay `FILE` with one JSON object per line: {eventId, orderId, status, version, occurredAt}")
	fs.BoolVar(&o.json, "json", false, "print the report as one JSON object")
	fs.BoolVar(&o.chaos, "chaos", true, "inject faults; with --input or --serve the default is false")
	fs.Uint64Var(&o.seed, "seed", 1, "random seed for generated orders and faults")
	fs.IntVar(&o.orders, "orders", 2000, "number of orders to generate")
	fs.IntVar(&o.producers, "producers", 1, "number of producers that change orders at the same time, each its own orders")
	fs.StringVar(&o.keep, "keep", "", "keep the databases in `DIR`, and continue with them at the next start")
	fs.StringVar(&o.db, "db", "", "the database `URL`: sqlite://DIR, postgres://… or mysql://user:password@host:port/; on a server the program creates two schemas (MySQL: databases) "+
		"and drops them at the end, unless --keep NAME keeps them as NAME_monolith and NAME_service")
	fs.StringVar(&o.serve, "serve", "", "serve the REST API for orders on `ADDR`. Default host: loopback")
	fs.BoolFunc("console", "serve the operators' console on "+consoleAddr+", or with --console=`ADDR` on another address. Orders arrive slowly, and some of them fail",
		func(text string) error {
			if o.console = text; text == "true" {
				o.console = consoleAddr
			}
			return nil
		})
	fs.StringVar(&o.tokenFile, "token-file", "", "with --serve: `FILE` with the token for requests that change orders. Default: "+tokenEnv+", or a new token that the program prints")
	if err := fs.Parse(args); err != nil {
		if errors.Is(err, flag.ErrHelp) {
			return o, err
		}
		return o, errUsage
	}
	if fs.NArg() > 0 {
		return o, fmt.Errorf("unexpected argument %q: to read a file, use --input FILE", fs.Arg(0))
	}
	if o.orders < 1 {
		return o, fmt.Errorf("--orders is %d, want at least 1", o.orders)
	}
	if o.producers < 1 || o.producers > maxProducers {
		return o, fmt.Errorf("--producers is %d, want 1 to %d", o.producers, maxProducers)
	}
	asked := make(map[string]bool)
	fs.Visit(func(f *flag.Flag) { asked[f.Name] = true })
	switch {
	case o.config != "" && asked["transport"]:
		return o, errors.New("--transport cannot be used with --config, because the file names the transport")
	case o.serve != "" && (asked["input"] || asked["orders"]):
		return o, errors.New("--serve takes orders from requests: remove --input and --orders")
	case o.serve != "" && o.console != "":
		return o, errors.New("choose one of --serve and --console")
	case o.tokenFile != "" && o.serve == "":
		return o, errors.New("--token-file is for --serve: add --serve or remove --token-file")
	}
	o.chaosSet = o.chaos && asked["chaos"]
	if (o.input != "" || o.serve != "") && !asked["chaos"] {
		o.chaos = false
	}
	return o, nil
}
