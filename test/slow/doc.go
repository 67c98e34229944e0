// Package slow checks on real processes that slow disks, stalled disks, pauses and long links cost
// time, but no call and no lock.
//
// Each row of its table gives one fault to three nodes with default settings. Meanwhile HTTP
// clients without session and seq acquire and release keys, and one session is kept alive.
//
// In the long form, the rows run one after the other in full length, also against etcd if that
// is installed, and the test checks their times. Otherwise they are short, run side by side, and
// the test counts failures and elections.
//
// Start reading at rows_test.go.
package slow
