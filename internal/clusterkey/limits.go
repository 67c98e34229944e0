package clusterkey

import "time"

const (
	// maxKeys limits the keys in a file. A rotation needs two.
	maxKeys = 8
	// maxFileBytes limits a key file, with its comments.
	maxFileBytes = 64 << 10

	// TokenLifetime is how long a join token may last. Keys.Identify refuses one that would last longer.
	TokenLifetime = time.Hour
	// leeway is how long before and after its lifetime a join token works, because the
	// clock of the member that made it may differ.
	leeway = 5 * time.Minute

	// clientCertificateYears is how long before and after its making a certificate of
	// the client port is valid. Apple's clients refuse more than 825 days in all.
	clientCertificateYears = 1
)
