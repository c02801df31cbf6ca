// Package deployment tests the files of docs/guide/deployment.md. It builds the images with buildah,
// and runs the containers that the Compose file and the manifests declare. It is a module of its own,
// so that users of Seambus do not inherit the libraries of Compose and Kubernetes.
//
// Run it with make deployment-check.
package deployment
