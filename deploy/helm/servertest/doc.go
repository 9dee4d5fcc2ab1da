// Package servertest installs the Helm chart into real Kubernetes control planes. etcd, kube-apiserver, the controller
// manager and the scheduler run as plain processes on this machine, and kwok simulates the kubelets. `make
// chart-test-server` runs the tests, which need no container engine, no root and no cluster.
//
// The control plane behaves as in a real cluster: validation, defaults, Pod Security, quotas, rollouts, disruption
// budgets, evictions and garbage collection all work. The nodes are only simulated, so they pull no images, run no
// containers or probes, and carry no traffic. A Pod becomes Ready half a second after it is scheduled, and a Pod that
// runs to completion, such as a Job's, always succeeds. So the tests check that Kubernetes accepts the chart's objects,
// and check selectors, Pod counts and the order of events, but they prove nothing about coordsvc itself.
//
// The package runs only on Linux, because it needs two kernel features. Pdeathsig kills the control plane's processes no
// matter how the test ends. Linux's handling of SO_REUSEADDR lets the test reserve a port for a process that starts later.
package servertest
