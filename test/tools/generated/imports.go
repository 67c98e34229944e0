//go:build tools

package generated

// The output of oapi-codegen imports these packages. This file keeps them in go.mod.
import (
	_ "github.com/getkin/kin-openapi/openapi3"
	_ "github.com/labstack/echo/v4"
	_ "github.com/oapi-codegen/runtime"
	_ "go.yaml.in/yaml/v3"
)
