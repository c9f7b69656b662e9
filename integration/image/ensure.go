package image

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/containerd/errdefs"
	"github.com/moby/moby/api/pkg/authconfig"
	"github.com/moby/moby/client"
	"github.com/testcontainers/testcontainers-go"

	"github.com/groupkit/groupkit/integration/internal/mirror"
)

// Engine is the part of the Docker client that Ensure uses.
type Engine interface {
	ImageInspect(ctx context.Context, ref string, options ...client.ImageInspectOption) (client.ImageInspectResult, error)
	ImagePull(ctx context.Context, ref string, options client.ImagePullOptions) (client.ImagePullResponse, error)
	ImageImport(ctx context.Context, source client.ImageImportSource, ref string, options client.ImageImportOptions) (client.ImageImportResult, error)
	ImageRemove(ctx context.Context, ref string, options client.ImageRemoveOptions) (client.ImageRemoveResult, error)
	ContainerCreate(ctx context.Context, options client.ContainerCreateOptions) (client.ContainerCreateResult, error)
	ContainerWait(ctx context.Context, id string, options client.ContainerWaitOptions) client.ContainerWaitResult
	ContainerStart(ctx context.Context, id string, options client.ContainerStartOptions) (client.ContainerStartResult, error)
	ContainerCommit(ctx context.Context, id string, options client.ContainerCommitOptions) (client.ContainerCommitResult, error)
	ContainerRemove(ctx context.Context, id string, options client.ContainerRemoveOptions) (client.ContainerRemoveResult, error)
}

const (
	// firstResponse limits the wait for a registry's first response, so that an offline machine
	// starts building soon.
	firstResponse = 20 * time.Second
	// pullTimeout limits the download of about 400 MB.
	pullTimeout = 5 * time.Minute
)

// Wanted returns the requested image: KAFKA_IMAGE, if that is set and version is [DefaultVersion]
// or empty, and otherwise apache/kafka:VERSION.
func Wanted(version string) string {
	if version == "" || version == DefaultVersion {
		if ref := os.Getenv("KAFKA_IMAGE"); ref != "" {
			return ref
		}
		version = DefaultVersion
	}
	return "apache/kafka:" + version
}

// Ensure returns the reference of a Kafka image on the engine, and pulls or builds one if needed,
// in the order of the package comment. Canceling ctx stops the build tools and removes their
// directory.
//
// version is like "4.4.0", or empty for [DefaultVersion]. logf, if not nil, reports pulls and
// builds. If a build tool is missing, the error wraps a [MissingToolError].
func Ensure(ctx context.Context, engine Engine, version string, logf func(format string, args ...any)) (string, error) {
	return ensure(ctx, engine, version, logf, true)
}

// EnsureOffline is Ensure without a pull, for a retry after a failed pull.
func EnsureOffline(ctx context.Context, engine Engine, version string, logf func(format string, args ...any)) (string, error) {
	return ensure(ctx, engine, version, logf, false)
}

func ensure(ctx context.Context, engine Engine, version string, logf func(string, ...any), online bool) (string, error) {
	if logf == nil {
		logf = func(string, ...any) {}
	}
	prefix := mirror.Configured()
	requested := Wanted(version)
	wanted := prefix.Apply(requested)
	if _, err := engine.ImageInspect(ctx, wanted); err == nil {
		return wanted, nil
	} else if !errdefs.IsNotFound(err) {
		return "", fmt.Errorf("inspect image %s on the Docker engine: %w", wanted, err)
	}

	version, buildable := strings.CutPrefix(requested, "apache/kafka:")
	built := prefix.Apply("groupkit/kafka:" + version) // testcontainers looks for it under that name
	hash := recipeHash(version)
	outdated := ""
	if buildable {
		inspected, err := engine.ImageInspect(ctx, built)
		if err == nil && inspected.Config != nil && inspected.Config.Labels[recipeLabel] == hash {
			return built, nil
		}
		outdated = inspected.ID
	}

	pullErr := errors.New("not retried")
	if online {
		logf("pulling %s", wanted)
		if pullErr = pull(ctx, engine, wanted); pullErr == nil {
			return wanted, nil
		}
	}
	if err := ctx.Err(); err != nil {
		return "", fmt.Errorf("interrupted while pulling image %s: %w", wanted, err)
	}
	if !buildable {
		return "", fmt.Errorf("image %s, named by KAFKA_IMAGE, is not on the Docker engine and cannot be pulled: %w", wanted, pullErr)
	}
	if online {
		logf("cannot pull %s (%v)", wanted, pullErr)
	}
	logf("building %s", built)
	if err := build(ctx, engine, version, built, hash); err != nil {
		return "", fmt.Errorf("image %s can be neither pulled (%w) nor built: %w", wanted, pullErr, err)
	}
	if outdated != "" {
		// This fails while another process still runs the old image, which then stays untagged.
		_, _ = engine.ImageRemove(ctx, outdated, client.ImageRemoveOptions{})
	}
	return built, nil
}

// pull downloads the image, and fails if the registry does not respond.
func pull(ctx context.Context, engine Engine, ref string) error {
	options := client.ImagePullOptions{RegistryAuth: login(ctx, ref)}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	silent := time.AfterFunc(firstResponse, func() { cancel(fmt.Errorf("no response from the registry within %v", firstResponse)) })
	defer silent.Stop()
	slow := time.AfterFunc(pullTimeout, func() {
		cancel(fmt.Errorf("not finished within %v; on a slow connection, run `docker pull %s` first", pullTimeout, ref))
	})
	defer slow.Stop()

	response, err := engine.ImagePull(ctx, ref, options)
	if err != nil {
		return pullError(ctx, err)
	}
	defer response.Close()
	for message, err := range response.JSONMessages(ctx) {
		silent.Stop()
		if err != nil {
			return pullError(ctx, err)
		}
		if message.Error != nil {
			return message.Error
		}
	}
	return pullError(ctx, nil)
}

// login returns the user's encoded credentials for the registry of ref, or "" for an anonymous pull.
func login(ctx context.Context, ref string) (encoded string) {
	defer func() { _ = recover() }() // testcontainers panics if it finds no engine, although the caller has one
	_, credentials, err := testcontainers.DockerImageAuth(ctx, ref)
	if err != nil {
		return ""
	}
	encoded, _ = authconfig.Encode(credentials) // strings always encode
	return encoded
}

// pullError prefers the cause of a cancellation to the resulting error.
func pullError(ctx context.Context, err error) error {
	if cause := context.Cause(ctx); cause != nil {
		return cause
	}
	return err
}

// importImage imports a root file system as a single-layer image.
func importImage(ctx context.Context, engine Engine, rootfs io.Reader, ref string) error {
	colon := strings.LastIndex(ref, ":") // a registry may have a port
	if colon < 0 {
		return errors.New("image reference without a tag: " + ref)
	}
	repository, tag := ref[:colon], ref[colon+1:]
	result, err := engine.ImageImport(ctx,
		client.ImageImportSource{Source: rootfs, SourceName: "-"},
		repository, client.ImageImportOptions{Tag: tag, Changes: imageChanges, Message: "Kafka for groupkit's tests"})
	if err != nil {
		return fmt.Errorf("import into the Docker engine: %w", err)
	}
	defer result.Close()
	response, err := io.ReadAll(result)
	if err != nil {
		return fmt.Errorf("import into the Docker engine: %w", err)
	}
	// The engine responds with 200 before it reads the archive. Later failures appear in the
	// message stream.
	if strings.Contains(string(response), `"errorDetail"`) {
		return fmt.Errorf("import into the Docker engine: %s", strings.TrimSpace(string(response)))
	}
	return nil
}
