// Release builds the release artifacts of the checked-out commit: a groupctl archive for each platform, an
// image for each Linux architecture, and their checksums. Each archive and image carries the licenses of the modules
// that its binary links. The build is reproducible for a given commit and Go version.
//
//	go -C tools run ./release [-out FOLDER] [-platforms linux/amd64,...]
//
// The project does not use GoReleaser, which brings over 300 modules and needs a Docker engine for images.
package main

import (
	"crypto/sha256"
	"debug/buildinfo"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"
)

const (
	allPlatforms = "linux/amd64,linux/arm64,darwin/amd64,darwin/arm64,windows/amd64,windows/arm64"
	mainPackage  = "./cmd/groupctl"
)

func main() {
	log.SetFlags(0)
	log.SetPrefix("release: ")
	out := flag.String("out", "../dist", "write to this folder")
	platforms := flag.String("platforms", allPlatforms, "build for these systems and architectures")
	flag.Parse()
	if flag.NArg() > 0 {
		log.Fatalf("%q is not a flag; see -help", flag.Arg(0))
	}
	if err := release("..", *out, strings.Split(*platforms, ",")); err != nil {
		log.Fatal(err)
	}
}

// release builds the commit that is checked out in repository.
func release(repository, out string, platforms []string) error {
	for _, platform := range platforms {
		if !slices.Contains(strings.Split(allPlatforms, ","), platform) {
			return fmt.Errorf("unsupported platform %q; use one of %s", platform, allPlatforms)
		}
	}
	temporary, err := os.MkdirTemp("", "groupctl-release-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(temporary)

	// A clone excludes uncommitted changes. Go also finds no VCS information in a linked worktree.
	root := filepath.Join(temporary, "source")
	if output, err := exec.Command("git", "clone", "--quiet", repository, root).CombinedOutput(); err != nil {
		return fmt.Errorf("cannot clone %s: %w\n%s", repository, err, output)
	}
	here := filepath.Join(temporary, "groupctl-here")
	if err := build(root, runtime.GOOS+"/"+runtime.GOARCH, here); err != nil {
		return err
	}
	about, err := readBuild(here)
	if err != nil {
		return err
	}
	if changes, err := exec.Command("git", "-C", repository, "status", "--porcelain").Output(); err == nil && len(changes) > 0 {
		log.Printf("uncommitted changes are not included in %s", about.version)
	}
	shared, err := sharedFiles(root, here, temporary)
	if err != nil {
		return err
	}

	if err := os.MkdirAll(out, 0o755); err != nil {
		return err
	}
	var sums strings.Builder
	write := func(name string, data []byte, err error) error {
		if err != nil {
			return err
		}
		name = "groupctl_" + about.version + "_" + name
		fmt.Fprintf(&sums, "%x  %s\n", sha256.Sum256(data), name)
		log.Printf("%s (%.1f MB)", name, float64(len(data))/1e6)
		return os.WriteFile(filepath.Join(out, name), data, 0o644)
	}
	for _, platform := range platforms {
		path := filepath.Join(temporary, "groupctl")
		if err := build(root, platform, path); err != nil {
			return err
		}
		program, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		licenses, err := linkedLicenses(root, platform)
		if err != nil {
			return err
		}
		system, architecture, _ := strings.Cut(platform, "/")
		name := "bin/groupctl"
		pack := tarGzip
		ending := ".tar.gz"
		if system == "windows" {
			name = "bin/groupctl.exe"
			pack = zipped
			ending = ".zip"
		}
		files := []file{
			{name: name, mode: 0o755, data: program},
			{name: licensesFile, mode: 0o644, data: licenses},
		}
		archive, err := pack(append(files, shared...), about.time)
		if err := write(system+"_"+architecture+ending, archive, err); err != nil {
			return err
		}
		if system == "linux" {
			image, err := newImage(program, licenses, architecture, about)
			if err := write("image_"+architecture+".tar", image, err); err != nil {
				return err
			}
		}
	}
	return os.WriteFile(filepath.Join(out, "checksums.txt"), []byte(sums.String()), 0o644)
}

// goCommand returns a go command for a platform, and overrides the local settings that would change the binary.
func goCommand(root, platform string, args ...string) *exec.Cmd {
	system, architecture, _ := strings.Cut(platform, "/")
	command := exec.Command("go", args...)
	command.Dir = root
	command.Env = append(os.Environ(), "GOOS="+system, "GOARCH="+architecture,
		"CGO_ENABLED=0", "GOFLAGS=", "GOWORK=off", "GOEXPERIMENT=", "GOAMD64=v1", "GOARM64=v8.0", "GOFIPS140=off")
	return command
}

// build compiles groupctl.
func build(root, platform, out string) error {
	command := goCommand(root, platform, "build", "-trimpath", "-buildvcs=true", "-ldflags=-s -w", "-o", out, mainPackage)
	if output, err := command.CombinedOutput(); err != nil {
		return fmt.Errorf("cannot build for %s: %w\n%s", platform, err, output)
	}
	return nil
}

// about is the build information of a binary.
type about struct {
	version, commit string
	time            time.Time // the commit time, used for all files
}

func readBuild(path string) (about, error) {
	info, err := buildinfo.ReadFile(path)
	if err != nil {
		return about{}, err
	}
	a := about{version: info.Main.Version}
	for _, setting := range info.Settings {
		switch setting.Key {
		case "vcs.revision":
			a.commit = setting.Value
		case "vcs.time":
			a.time, err = time.Parse(time.RFC3339, setting.Value)
		}
	}
	if err == nil && (a.commit == "" || a.time.IsZero() || !strings.HasPrefix(a.version, "v")) {
		err = errors.New("the binary has no VCS information; run this in a git clone, with git installed")
	}
	return a, err
}

// sharedFiles returns the platform-independent files, with paths relative to a prefix such as /usr/local: the
// license, the README, and the completions and man pages that the binary at path generates.
func sharedFiles(root, path, temporary string) ([]file, error) {
	var files []file
	for _, name := range []string{"LICENSE", "README.md"} {
		data, err := os.ReadFile(filepath.Join(root, name))
		if err != nil {
			return nil, err
		}
		files = append(files, file{name: "share/doc/groupctl/" + name, mode: 0o644, data: data})
	}
	for _, completion := range [][2]string{
		{"bash", "share/bash-completion/completions/groupctl"},
		{"fish", "share/fish/vendor_completions.d/groupctl.fish"},
		{"powershell", "share/doc/groupctl/groupctl.ps1"},
		{"zsh", "share/zsh/site-functions/_groupctl"},
	} {
		script, err := exec.Command(path, "completion", completion[0]).Output()
		if err != nil {
			return nil, fmt.Errorf("cannot write the completion for %s: %w", completion[0], err)
		}
		files = append(files, file{name: completion[1], mode: 0o644, data: script})
	}
	folder := filepath.Join(temporary, "man1")
	if output, err := exec.Command(path, "man", folder).CombinedOutput(); err != nil {
		return nil, fmt.Errorf("cannot write the man pages: %w: %s", err, output)
	}
	pages, err := os.ReadDir(folder) // sorted
	if err != nil {
		return nil, err
	}
	for _, page := range pages {
		data, err := os.ReadFile(filepath.Join(folder, page.Name()))
		if err != nil {
			return nil, err
		}
		files = append(files, file{name: "share/man/man1/" + page.Name(), mode: 0o644, data: data})
	}
	return files, nil
}
