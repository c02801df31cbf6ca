package pgxdb_test

import (
	"fmt"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/config/pgxdb"
)

// Pass the option when you load the configuration. After config.Open,
// pgxdb.Pool(stack.DB("main")) returns the shared pool.
func ExampleWithPools() {
	const file = `
version: 1
transport: memory
databases:
  main: {url: "postgres://shop@db.example.com/shop", max_open: 10}
`
	cfg, err := config.Parse("seambus.yaml", []byte(file), pgxdb.WithPools(func(c *pgxpool.Config) {
		c.MinConns = 2
	}))
	if err != nil {
		fmt.Println(err)
		return
	}
	fmt.Println(cfg.Databases["main"].URL)
	// Output: postgres://db.example.com/shop
}
