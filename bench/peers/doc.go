// Command peers measures lockd and other lock services in alternating rounds on one machine. It writes tables, ratios and a
// chart.
//
// Each service runs as its documentation recommends, with its data on disk and synced writes. The packages etcd, zookeeper,
// redis, consul and lockd/bench/lockd describe their clients.
package main
