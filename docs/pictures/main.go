// Command pictures generates some of the figures in docs/images. The files assignors-*.svg show how
// each assignor assigns a small group, before and after a change.
// The argument is the manual's directory:
//
//	go run ./docs/pictures docs
package main

import (
	"fmt"
	"os"
	"path/filepath"
)

//go:generate go run . ..

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: pictures FOLDER")
		os.Exit(2)
	}
	for _, s := range scenes() {
		svg, err := s.svg()
		if err == nil {
			err = os.WriteFile(filepath.Join(os.Args[1], s.file()), svg, 0o644)
		}
		if err != nil {
			fmt.Fprintf(os.Stderr, "pictures: %s: %v\n", s.name, err)
			os.Exit(1)
		}
	}
}
