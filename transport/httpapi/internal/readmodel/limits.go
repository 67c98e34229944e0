package readmodel

// The limits of a response. Those that clients must know are in package api.
const (
	// MaxPageBytes is the size at which the server ends a page of a list, whatever limit says.
	// It estimates the size: recordBytes for each entry, and the length of its texts.
	MaxPageBytes = 128 << 10
	recordBytes  = 250
	// maxWaitReasonBytes is how much of its reason a queue shows of each request, so that a hundred
	// fit a page.
	maxWaitReasonBytes = 128
	// partSize is how many holders and waiting requests of a name the server looks up at
	// once. A list of names shows no more of each name.
	partSize = 10
	// maxSessionsSeen is how many sessions the server looks at for one page. A page may be empty if all
	// are other users'.
	maxSessionsSeen = 10_000
	// maxQueued is how many requests a list of resources shows.
	maxQueued = 50
	// maxWorkListed is how many holds of each kind the work below a reference shows.
	maxWorkListed = 20
	// maxOngoing is how many spans that go on a timeline shows.
	maxOngoing = 500
	// maxSummarized limits the holds, the waiting requests and the freezes that one overview looks at.
	maxSummarized = 30_000
)
