package main

import (
	"encoding/gob"
	"fmt"
	"os"
	"strings"

	"lockd/test/levels"
)

func main() {
	var entries [][]byte
	if err := gob.NewDecoder(os.Stdin).Decode(&entries); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	replica := levels.NewReplica(os.Args[1])
	for _, entry := range entries {
		replica.Apply(entry)
	}
	fmt.Println(strings.Join(replica.Report(), "\n"))
}
