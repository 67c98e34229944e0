package web

import (
	"embed"
	"path"
)

//go:embed files
var files embed.FS

// Index is the name of the page itself. It finds the other files below "web/".
const Index = "index.html"

// Policy is the Content-Security-Policy of the page.
const Policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'"

// contentTypes do not depend on the machine, as those of package mime do.
var contentTypes = map[string]string{
	".html": "text/html; charset=utf-8", ".css": "text/css; charset=utf-8", ".js": "text/javascript; charset=utf-8", ".svg": "image/svg+xml",
}

// File returns a file of the page. The caller owns content.
func File(name string) (content []byte, contentType string, found bool) {
	content, err := files.ReadFile("files/" + name)
	return content, contentTypes[path.Ext(name)], err == nil
}
