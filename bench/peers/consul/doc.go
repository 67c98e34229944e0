// Package consul starts three Consul servers for the programs of C1. They have the timing that Consul recommends for
// production, and no limit on the connections of one client. They check for no update.
package consul
