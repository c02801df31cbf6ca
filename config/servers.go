package config

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strings"

	"github.com/seambus/seambus/internal/db/dbschema"
	"github.com/seambus/seambus/internal/db/dialect"
)

// serverPool is a pool with what its server has said.
type serverPool struct {
	poolSize
	room   dbschema.Room
	server dbschema.Server
}

// noteServer keeps a pool for [examination.poolsFit].
func (x *examination) noteServer(ctx context.Context, d dialect.Dialect, db *sql.DB, p poolSize, room dbschema.Room) {
	server, err := dbschema.Of(d).Server(ctx, db)
	if err != nil && len(x.config.databaseNames()) > 1 {
		x.warn("it is unknown whether other pools use the same server: "+err.Error(), "", p.path()...)
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	x.servers = append(x.servers, serverPool{p, room, server})
}

// poolsFit compares the pools with their servers' limits. Pools that share a limit are added up.
func (x *examination) poolsFit() {
	slices.SortFunc(x.servers, func(a, b serverPool) int { return strings.Compare(a.database, b.database) })
	for _, p := range x.servers {
		limit, size, databases := x.tightestLimit(p)
		fitsAlone := p.size > 0 && 2*p.size <= p.room.ForUser
		pools := fmt.Sprintf("the pools of %s use one server", strings.Join(databases, " and "))
		allowed := fmt.Sprintf("%s allows %d", limit.Of, limit.Connections)
		switch {
		case !fitsAlone || len(databases) < 2:
			x.poolFits(p.poolSize, p.room)
		case 2*size <= limit.Connections:
			x.fine(fmt.Sprintf("%s; a process uses up to %d connections, and %s: enough for %d processes", pools, size, allowed, limit.Connections/size), p.path()...)
		case p.server.Pooled:
			text := "it is unknown how many processes fit: " + pools + " through a pooler"
			x.found.Unknown = append(x.found.Unknown, Problem{Key: strings.Join(p.path(), "."), Text: text})
		default:
			x.warn(fmt.Sprintf("%s; two busy processes need %d connections, and %s", pools, 2*size, allowed),
				fmt.Sprintf("lower their sizes to %d together, or raise the limit", max(len(databases), limit.Connections/2)), p.path()...)
		}
	}
}

// tightestLimit returns the limit of p that allows the fewest processes, with the pools that count towards it.
func (x *examination) tightestLimit(p serverPool) (tightest dbschema.Limit, size int, databases []string) {
	var pools []dbschema.Pool
	for _, other := range x.servers {
		pools = append(pools, dbschema.Pool{Database: other.database, Size: other.size, Server: other.server})
	}
	for _, limit := range p.server.Limits {
		if load := limit.LoadOf(pools); databases == nil || limit.Connections*size < tightest.Connections*load.Connections {
			tightest, size, databases = limit, load.Connections, load.Databases
		}
	}
	return tightest, size, databases
}
