// Package operate has the commands that look after the cluster itself: status, check, leader, member, snapshot, thaw,
// upgrade and profile. Package health judges what they read.
package operate
