// Command pictures generates some of the figures in docs/images. The files assignors-*.svg show how
// each assignor assigns a small group, before and after a change. deploys.svg charts the deploy table
// of docs/reference/benchmarks.md. The argument is the manual's directory:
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
	if err := writeDeploys(os.Args[1]); err != nil {
		fmt.Fprintf(os.Stderr, "pictures: %v\n", err)
		os.Exit(1)
	}
}

func writeDeploys(folder string) error {
	page, err := os.ReadFile(filepath.Join(folder, deploysPage))
	if err != nil {
		return err
	}
	svg, err := drawDeploys(string(page))
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(folder, deploysPicture), svg, 0o644)
}
