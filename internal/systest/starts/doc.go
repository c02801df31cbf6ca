// Package starts tests what a service compares with its past when it starts: its groups, their other members,
// and the kind of its broker. Each refusal stands beside the correct deployments that look like it.
package starts
