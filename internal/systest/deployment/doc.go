// Package deployment tests the files of docs/guide/deployment.md. It builds the images with buildah,
// and runs the containers that the Compose file and the manifests declare. Its tests have the build
// tag nightly, so that other runs do not compile the libraries of Compose and Kubernetes.
//
// Each container gets the arguments, variables and files that its file declares. The tests place an
// order, ask each probe, log in to the console, and stop the programs with SIGTERM. The programs use
// the tests' PostgreSQL, and listen on free loopback ports.
//
// The tests do not run Docker, docker compose, kubectl, a cluster, a rollout or Prometheus. They do not
// use the images golang and postgres, or a build with vendor. They do not apply read-only file
// systems, capabilities or seccomp profiles.
//
// Run it with make deployment-check.
package deployment
