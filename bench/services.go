package main

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/seambus/seambus/bench/internal/frame"
)

// script starts the servers. The path is relative to bench, the working directory.
const script = "../scripts/services"

// serviceTimeout limits the start of one server, including its installation.
const serviceTimeout = 10 * time.Minute

// needs reports whether a chosen experiment needs the service. With size tiny, Kafka is a fake
// inside the process.
func (o *options) needs(service string) bool {
	if service == frame.Kafka && o.size == frame.Tiny {
		return false
	}
	return slices.ContainsFunc(o.chosen, func(e frame.Experiment) bool {
		return slices.Contains(e.Needs, service) || slices.ContainsFunc(e.Cases(o.size), func(c frame.Case) bool {
			return slices.Contains(c.Needs, service)
		})
	})
}

// services starts the servers that the chosen experiments need, and sets the environment variables
// with their addresses. missing contains the servers that could not be started, with the reason.
// stop stops the servers that did not run before.
func (o *options) services(ctx context.Context, log *slog.Logger) (missing map[string]string, stop func()) {
	missing = make(map[string]string)
	var started []string
	for _, service := range []string{frame.Postgres, frame.MariaDB, frame.Kafka, frame.NATS, frame.RabbitMQ} {
		if !o.needs(service) {
			continue
		}
		if where, err := services(ctx, "env", service); err == nil && where == "" {
			started = append(started, service)
		}
		if err := startService(ctx, service); err != nil {
			log.Error("server unavailable", "service", service, "error", err)
			missing[service] = err.Error()
		}
	}
	return missing, func() {
		for _, service := range started {
			ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
			if _, err := services(ctx, "down", service); err != nil {
				log.Error("server could not be stopped", "service", service, "error", err)
			}
			cancel()
		}
	}
}

var export = regexp.MustCompile(`(?m)^export ([A-Z_]+)='?([^'\n]*)'?$`)

func startService(ctx context.Context, service string) error {
	ctx, cancel := context.WithTimeout(ctx, serviceTimeout)
	defer cancel()
	if _, err := services(ctx, "up", service); err != nil {
		return err
	}
	out, err := services(ctx, "env", service)
	if err != nil {
		return err
	}
	for _, m := range export.FindAllStringSubmatch(out, -1) {
		if err := os.Setenv(m[1], m[2]); err != nil {
			return err
		}
	}
	return nil
}

func services(ctx context.Context, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, script, args...) //nolint:gosec // this project's own script
	cmd.WaitDelay = time.Second                      // the started server may keep the output open
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	if err := cmd.Run(); err != nil && ctx.Err() == nil && cmd.ProcessState != nil && !cmd.ProcessState.Success() {
		lines := strings.Split(strings.TrimSpace(stderr.String()), "\n")
		return "", fmt.Errorf("scripts/services %s: %w: %s", strings.Join(args, " "), err, lines[len(lines)-1])
	}
	return stdout.String(), ctx.Err()
}
