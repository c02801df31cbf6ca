package kafka

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"reflect"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// ClientSettings contains the franz-go options that are available in the config file.
type ClientSettings struct {
	Rack           string        `config:"rack" doc:"Availability zone of this process. Consumers fetch from a replica in this zone if the brokers allow it. Default: they fetch from the leader."`
	IdleTimeout    time.Duration `config:"idle_timeout" min:"1s" max:"15m" doc:"Idle connections are closed after about this time. Default: the franz-go default."`
	ProduceTimeout time.Duration `config:"produce_timeout" min:"100ms" max:"1h" doc:"Timeout for a single produce request on the broker. Default: the franz-go default."`
}

var codecs = map[string]kgo.CompressionCodec{
	"none": kgo.NoCompression(), "gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(),
	"lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression(),
}

// clientOptions returns the options that the user has chosen.
func (c *config) clientOptions() []kgo.Opt {
	var opts []kgo.Opt
	if codec, ok := codecs[c.Compression]; ok {
		opts = append(opts, kgo.ProducerBatchCompression(codec, kgo.NoCompression()))
	}
	opts = append(opts, c.ClientOptions...)
	if s := c.Client; s != nil {
		if s.Rack != "" {
			opts = append(opts, kgo.Rack(s.Rack))
		}
		if s.IdleTimeout != 0 {
			opts = append(opts, kgo.ConnIdleTimeout(s.IdleTimeout))
		}
		if s.ProduceTimeout != 0 {
			opts = append(opts, kgo.ProduceRequestTimeout(s.ProduceTimeout))
		}
	}
	return slices.DeleteFunc(opts, func(o kgo.Opt) bool { return o == nil })
}

func (c *config) checkClientOptions() (errs []error) {
	if _, ok := codecs[c.Compression]; !ok && c.Compression != "" {
		errs = append(errs, fmt.Errorf("compression is %.40q, want none, gzip, snappy, lz4 or zstd", c.Compression))
	}
	for i, o := range c.ClientOptions {
		var err error
		switch o.(type) {
		case nil:
		case kgo.GroupOpt:
			err = errors.New("the transport manages its groups itself")
		case kgo.ProducerOpt, kgo.ConsumerOpt:
			err = checkHarmless(o)
		default:
			// franz-go refuses a dialer together with TLS. Nothing else tells that o is a dialer.
			if c.TLS != nil && kgo.ValidateOpts(o) == nil && kgo.ValidateOpts(o, kgo.DialTLS()) != nil {
				err = errors.New("kgo.Dialer would override the tls setting")
			}
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("client option %d: %w: remove the option", i+1, err))
		}
	}
	return errs
}

// harmful are the options that break the transport's promises, and that no later option undoes.
var harmful = map[string]any{
	"ConsumePartitions": kgo.ConsumePartitions, "ConsumeRegex": kgo.ConsumeRegex, "ConsumeTopics": kgo.ConsumeTopics,
	"DefaultProduceTopic": kgo.DefaultProduceTopic, "DisableIdempotentWrite": kgo.DisableIdempotentWrite,
	"ManualFlushing": kgo.ManualFlushing, "TransactionalID": kgo.TransactionalID,
}

// checkHarmless returns an error if o is harmful. Only a client can tell what an option sets, so
// checkHarmless creates one that cannot connect.
func checkHarmless(o kgo.Opt) error {
	client, err := kgo.NewClient(o, kgo.Dialer(func(context.Context, string, string) (net.Conn, error) { return nil, net.ErrClosed }))
	if err != nil {
		return err
	}
	defer client.Close()
	for _, name := range slices.Sorted(maps.Keys(harmful)) {
		v := reflect.ValueOf(client.OptValue(harmful[name]))
		if v.IsValid() && !v.IsZero() && (v.Kind() != reflect.Map || v.Len() > 0) {
			return fmt.Errorf("kgo.%s would break ordering or delivery guarantees", name)
		}
	}
	return nil
}
