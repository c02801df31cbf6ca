package stand

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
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

// ServerCPU returns the processor time of all processes of PostgreSQL, also of those that have ended.
// db must keep an idle connection. The result is 0 unless the server runs on this machine, and the
// system is Linux.
func ServerCPU(ctx context.Context, db *sql.DB) (time.Duration, error) {
	var session int
	if err := db.QueryRowContext(ctx, `SELECT pg_backend_pid()`).Scan(&session); err != nil {
		return 0, err
	}
	if _, local := postgresCPU(session); !local {
		return 0, nil
	}
	postmaster, _ := family(session)
	_, total := family(postmaster)
	entries, err := os.ReadDir("/proc")
	for _, entry := range entries {
		pid, _ := strconv.Atoi(entry.Name())
		if parent, _ := family(pid); parent == postmaster || pid == postmaster {
			used, _ := postgresCPU(pid)
			total += used
		}
	}
	return total, err
}

// family returns the parent of a process, and the processor time of its children that have ended.
func family(pid int) (parent int, ended time.Duration) {
	const ppid, cutime, cstime = 3, 15, 16 // see proc(5)
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	fields := strings.Fields(string(text))
	if len(fields) <= cstime {
		return 0, 0
	}
	number := func(i int) int { n, _ := strconv.Atoi(fields[i]); return n }
	return number(ppid), time.Duration(number(cutime)+number(cstime)) * 10 * time.Millisecond
}

// Since returns the processor time that the sessions have used since before.
func (s Sessions) Since(before Sessions) (used time.Duration) {
	for pid, now := range s {
		used += now - before[pid]
	}
	return used
}
