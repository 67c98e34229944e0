package api

// MaxBuildNumber bounds Attributes.BuildNumber.
const MaxBuildNumber = 1<<53 - 1

// BuildNumberReset is the body of POST /v1/locks/reset-build-number, which makes a reference forget its build number.
// It needs break permission.
type BuildNumberReset struct {
	Ref string `json:"ref"`
}

// BuildNumberRemoved is the response to a BuildNumberReset.
type BuildNumberRemoved struct {
	// BuildNumber is absent if the reference had none.
	BuildNumber uint64 `json:"build_number,omitzero"`
}
