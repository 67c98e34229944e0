// Package fault injects faults into a cluster of real lockd processes while clients use
// it, and checks that every answer keeps the promises.
//
// Each node runs in its own network namespace, so that the tests can cut links in either
// direction. A proxy delays and stalls the links between nodes. Disks become slow or stand still,
// and nodes pause, also together with other faults. Clients use all nodes, some
// with the HTTP API and some with the Go SDK. At the end of a scenario all faults are
// healed. Then a grant must come soon, abandoned holds must expire, all nodes must have the
// same table, and the recorded history must pass all checks of lockd/test/history.
//
// The tests need root, iproute2 and iptables; otherwise they skip. "make fault" runs all
// scenarios in full length instead of a short selection.
package fault
