// Package kubernetes tests deploy/kubernetes and docs/kubernetes.md without a cluster.
//
// It follows the page in a copy of the manifests, renders them with kustomize's library, and decodes each
// object strictly into Kubernetes' own types. Then it runs the pods with the real binary: each in namespaces
// of its own, with a read-only root, its volumes and its user. The tests stand in for the kubelet, for DNS,
// for the network plugin and for the load balancer. Running pods needs root.
//
//	go test -C bench/tier/kubernetes ./...
package kubernetes
