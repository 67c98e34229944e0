// Package config turns flags, environment variables and a YAML file into the configuration of a node.
//
// A flag wins over a variable, and a variable over the file. Loader.Load checks every value, and each
// error names the setting and says what to write. The package reads the configuration file and nothing
// else: it opens no port and writes no file.
//
// Start reading at Config in config.go. flags.go has the one list of settings, load.go combines the
// sources, sources.go and file.go read them, and check.go checks the values. values.go parses booleans
// and sizes, and typos.go finds characters that only look like ASCII. doubts.go finds settings that may
// not mean what they seem to. addresses.go fills in the addresses that the operator has left out.
package config
