package stand

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"time"
)

// Sessions has the processor time of PostgreSQL's processes, by process id.
type Sessions map[int]time.Duration

// Sessions returns the processes that serve the link's connections. The result is empty unless the
// server runs on this machine, and the system is Linux.
func (l *Link) Sessions(ctx context.Context, db *sql.DB) (Sessions, error) {
	rows, err := db.QueryContext(ctx, `SELECT pid, client_port FROM pg_stat_activity WHERE client_port > 0`)
	if err != nil {
		return nil, err
	}
	sessions := make(Sessions)
	for rows.Next() {
		var pid, port int
		if err := rows.Scan(&pid, &port); err != nil {
			return nil, errors.Join(err, rows.Close())
		}
		if _, ours := l.ports.Load(port); !ours {
			continue
		}
		if used, ok := postgresCPU(pid); ok {
			sessions[pid] = used
		}
	}
	return sessions, errors.Join(rows.Err(), rows.Close())
}

func postgresCPU(pid int) (used time.Duration, ok bool) {
	name, _ := os.ReadFile(fmt.Sprintf("/proc/%d/comm", pid))
	times, _ := os.ReadFile(fmt.Sprintf("/proc/%d/schedstat", pid))
	_, err := fmt.Sscan(string(times), &used)
	return used, err == nil && string(name) == "postgres\n"
}

// Since returns the processor time that the sessions have used since before.
func (s Sessions) Since(before Sessions) (used time.Duration) {
	for pid, now := range s {
		used += now - before[pid]
	}
	return used
}
