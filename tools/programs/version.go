package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"time"
)

const (
	checkout = "checkout"

	unpackScript    = "scripts/unpack-release.sh"
	programsPackage = "./member/released/random"
	unreleasedFile  = "unreleased_test.go"
)

// A version is the programs, built against a release or the checkout.
type version struct {
	run func(seed, repeat int) (result, error)
}

// A result is the output of one run.
type result struct {
	Style    string
	Traits   []string
	Measures measurements

	cpu time.Duration // of the process
}

func build(ctx context.Context, root, scratch, name string) (version, error) {
	source := root
	if name != checkout {
		source = filepath.Join(root, ".cache/releases", name) // a fixed path lets Go cache the build
		if err := unpack(ctx, root, name, source); err != nil {
			return version{}, err
		}
	}
	binary := filepath.Join(scratch, name+".test")
	err := command(ctx, "go", "-C", source, "test", "-c", "-vet=off", "-tags=synctests", "-o", binary, programsPackage)
	if err != nil {
		return version{}, fmt.Errorf("building the programs against %s: %w", name, err)
	}
	franzGo, err := franzGoOf(ctx, source)
	if err != nil {
		return version{}, err
	}
	fmt.Printf("%s uses franz-go %s\n", name, franzGo)

	run := func(seed, repeat int) (result, error) { return runProgram(ctx, binary, seed, repeat) }
	return version{run: run}, nil
}

// unpack makes dir a module with a release's library and franz-go, and the checkout's programs.
func unpack(ctx context.Context, root, release, dir string) error {
	if err := command(ctx, filepath.Join(root, unpackScript), release, dir); err != nil {
		return err
	}
	programs := filepath.Join(dir, programsPackage)
	if err := os.CopyFS(programs, os.DirFS(filepath.Join(root, programsPackage))); err != nil {
		return err
	}
	return os.RemoveAll(filepath.Join(programs, unreleasedFile))
}

// franzGoOf returns the version of franz-go that a module is built with.
func franzGoOf(ctx context.Context, dir string) (string, error) {
	list := exec.CommandContext(ctx, "go", "-C", dir, "list", "-m", "-f", "{{(or .Replace .).Version}}", "github.com/twmb/franz-go")
	output, err := outputOf(list)
	return string(bytes.TrimSpace(output)), err
}

func runProgram(ctx context.Context, binary string, seed, repeat int) (result, error) {
	cmd := exec.CommandContext(ctx, binary, "-test.run=^TestProgram$", "-test.cpu=1", "-test.timeout=15m", "-seed", strconv.Itoa(seed), "-repeat", strconv.Itoa(repeat))
	output, err := outputOf(cmd)
	if err != nil {
		return result{}, err
	}
	_, line, _ := bytes.Cut(output, []byte("RESULT "))
	r := result{cpu: cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()}
	if err := json.NewDecoder(bytes.NewReader(line)).Decode(&r); err != nil {
		return result{}, fmt.Errorf("reading the result in %q: %w", output, err)
	}
	for _, m := range measures {
		if _, ok := r.Measures[m]; !ok {
			return result{}, fmt.Errorf("the result %q lacks the measure %s", output, m)
		}
	}
	return r, nil
}

func command(ctx context.Context, name string, args ...string) error {
	_, err := outputOf(exec.CommandContext(ctx, name, args...))
	return err
}

func outputOf(cmd *exec.Cmd) ([]byte, error) {
	output, err := cmd.CombinedOutput()
	if err != nil {
		return nil, fmt.Errorf("%s: %w\n%s", filepath.Base(cmd.Path), err, output)
	}
	return output, nil
}
