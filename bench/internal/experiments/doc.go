// Package experiments has all experiments. Each answers a question that a user may ask.
//
// "replicas" also builds this package with an earlier release, and with the tag earlier. Files that need
// a newer one must leave that tag out.
package experiments
