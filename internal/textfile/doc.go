// Package textfile reads text that a person may have saved or typed: configuration, credentials, keys,
// tokens, certificates and inventories.
//
// Decode turns UTF-8, and UTF-16 with a byte order mark, into UTF-8 with line feeds, whatever the line
// ends were. It refuses everything else. No error repeats the text, which may be secret.
//
// Start reading at Decode in decode.go.
package textfile
