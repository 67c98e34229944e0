// Package textfile reads text that a person may have saved or typed: configuration, credentials, keys,
// tokens and certificates.
//
// Decode turns UTF-8, UTF-16 and UTF-32, with or without a byte order mark and with any line ends,
// into UTF-8 with line feeds. The caller parses the result, and passes a failure to Explain, which
// names characters that an editor does not show. No error repeats the text, which may be secret.
//
// The Go client imports this package, so it uses only the standard library. The clients for Python
// and TypeScript decode in the same way. Start reading at Decode in decode.go.
package textfile
