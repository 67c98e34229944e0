package ttl

import "time"

// Job is the default TTL of "lockctl run", and the longest default of any client. A thaw waits at least that long
// (rule 17).
const Job = 2 * time.Minute
