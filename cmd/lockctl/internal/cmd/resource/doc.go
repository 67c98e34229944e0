// Package resource has the commands below "lockctl resource". Package inventory reads the files of "apply".
package resource
