package archive

const (
	// MaxBytes bounds the chunks of all trees, and MaxTreeBytes those of one.
	MaxBytes, MaxTreeBytes = 64 << 20, 16 << 20
	// MaxTrees bounds the trees that have room of their own, and MaxBranches the branches of each that do.
	MaxTrees, MaxBranches = 256, 128
	// A new chunk is as large as its branch, within these bounds. So a quiet branch wastes little.
	minChunkBytes, maxChunkBytes = 512, 16 << 10
	// maxWordBytes bounds the name of a branch.
	maxWordBytes = 24
	// An id has at least minHexID hexadecimal digits, or minOtherID letters and digits.
	minHexID, minOtherID = 7, 16
	// maxSearchBytes bounds the chunks that one search reads, beside the one of each branch in which it begins.
	maxSearchBytes = 4 << 20
)
