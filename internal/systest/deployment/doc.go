// Package deployment tests the files of docs/guide/deployment.md. It builds the images with buildah,
// and runs the containers that the Compose file and the manifests declare. Its tests have the build
// tag nightly, so that other runs do not compile the libraries of Compose and Kubernetes.
//
// Run it with make deployment-check.
package deployment
