package frame

import (
	"context"
	"os"
	"strconv"
	"strings"
	"time"
)

// idleBelow is the processor usage below which a machine counts as idle.
const idleBelow = 0.1

// Settle waits until the machine is idle, but not longer than limit. After an experiment the
// databases still write and clean up, which would slow down the next one.
func Settle(ctx context.Context, limit time.Duration) {
	for began := time.Now(); time.Since(began) < limit && ctx.Err() == nil; {
		if Busy(500*time.Millisecond) < idleBelow {
			return
		}
	}
}

// Busy returns the share of processor time that was used, or spent waiting for a disk, during the
// given time. This process sleeps meanwhile. It works only on Linux.
func Busy(while time.Duration) float64 {
	idle, all := ticks()
	time.Sleep(while)
	idleAfter, allAfter := ticks()
	if allAfter == all {
		return 0
	}
	return 1 - (idleAfter-idle)/(allAfter-all)
}

// The places of the times in the first line of /proc/stat. Those after stolen are part of earlier ones.
const (
	idleField   = 4
	diskField   = 5 // idle, while a process waits for a disk
	stolenField = 8
)

// times returns the first line of /proc/stat, in hundredths of a second.
func times() (all [stolenField + 1]float64) {
	text, _ := os.ReadFile("/proc/stat")
	line, _, _ := strings.Cut(string(text), "\n")
	for i, field := range strings.Fields(line) {
		if i < len(all) {
			all[i], _ = strconv.ParseFloat(field, 64) // the first is a name
		}
	}
	return all
}

func ticks() (idle, all float64) {
	t := times()
	for _, v := range t {
		all += v
	}
	return t[idleField], all
}

// machineCPU returns how long all processors have worked.
func machineCPU() time.Duration {
	worked := 0.0
	for i, v := range times() {
		if i != idleField && i != diskField && i != stolenField {
			worked += v
		}
	}
	return time.Duration(worked) * 10 * time.Millisecond
}
