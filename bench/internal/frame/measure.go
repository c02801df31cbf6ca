package frame

import (
	"bufio"
	"maps"
	"os"
	"runtime"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// Meter measures time, CPU and memory of this process between Start and Stop.
type Meter struct {
	began   time.Time
	cpu     time.Duration
	machine time.Duration
	memory  runtime.MemStats
}

// Start returns a running meter. It collects garbage first, so that the measurement does not
// include garbage of earlier work.
func Start() *Meter {
	debug.FreeOSMemory()
	_ = os.WriteFile("/proc/self/clear_refs", []byte("5"), 0) // Linux: resets the peak of resident memory
	m := new(Meter)
	runtime.ReadMemStats(&m.memory)
	m.machine = machineCPU()
	m.cpu, m.began = ProcessCPU(), time.Now()
	return m
}

// Stop returns the measurements for n events. Allocations and CPU are those of the whole process,
// with database drivers, clients and the checks of the experiment, but without the servers.
func (m *Meter) Stop(n int) Sample {
	took, cpu := time.Since(m.began), ProcessCPU()-m.cpu
	var after runtime.MemStats
	runtime.ReadMemStats(&after)
	events := float64(max(n, 1))
	s := Sample{
		Rate:   events / took.Seconds(),
		CPU:    float64(cpu.Nanoseconds()) / 1e3 / events,
		Allocs: float64(after.Mallocs-m.memory.Mallocs) / events,
		Bytes:  float64(after.TotalAlloc-m.memory.TotalAlloc) / events,
	}
	if rss, ok := PeakMiB(); ok {
		s[RSS] = rss
	}
	return s
}

// StopWithServers is Stop, and adds the processor time of the whole machine (Linux).
func (m *Meter) StopWithServers(n int) Sample {
	used := machineCPU() - m.machine
	return m.Stop(n).With(Sample{MachineCPU: float64(used.Microseconds()) / float64(max(n, 1))})
}

// ProcessCPU returns the processor time of this process.
func ProcessCPU() time.Duration {
	var u syscall.Rusage
	if syscall.Getrusage(syscall.RUSAGE_SELF, &u) != nil {
		return 0
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// PeakMiB returns the largest resident size that this process has had (Linux).
func PeakMiB() (float64, bool) {
	f, err := os.Open("/proc/self/status")
	if err != nil {
		return 0, false
	}
	defer func() { _ = f.Close() }()
	lines := bufio.NewScanner(f)
	for lines.Scan() {
		if rest, ok := strings.CutPrefix(lines.Text(), "VmHWM:"); ok {
			kib, err := strconv.ParseFloat(strings.TrimSuffix(strings.TrimSpace(rest), " kB"), 64)
			return kib / 1024, err == nil
		}
	}
	return 0, false
}

// Percentiles returns p50, p90, p99 and the maximum in milliseconds.
func Percentiles(took []time.Duration) Sample {
	if len(took) == 0 {
		return Sample{}
	}
	v := slices.Sorted(slices.Values(took))
	at := func(p int) float64 { return Millis(v[min(len(v)-1, len(v)*p/100)]) }
	return Sample{P50: at(50), P90: at(90), P99: at(99), Max: Millis(v[len(v)-1])}
}

// Millis returns a duration in milliseconds.
func Millis(d time.Duration) float64 { return float64(d.Nanoseconds()) / 1e6 }

// With adds the entries of other to s and returns s.
func (s Sample) With(other Sample) Sample {
	maps.Copy(s, other)
	return s
}

// Only returns the entries of s with these names.
func (s Sample) Only(names ...string) Sample {
	kept := make(Sample, len(names))
	for _, name := range names {
		if v, ok := s[name]; ok {
			kept[name] = v
		}
	}
	return kept
}
