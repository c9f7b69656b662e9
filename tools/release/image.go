package main

import (
	"crypto/sha256"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"strings"
	"time"

	"golang.org/x/crypto/x509roots/fallback/bundle"
)

// newImage returns an image in the format of `docker save`, for `docker load` and `podman load`. It contains
// only the program, its licenses and Mozilla's root certificates, and runs as the user nobody.
func newImage(program, licenses []byte, architecture string, about about) ([]byte, error) {
	var roots strings.Builder
	for root := range bundle.Roots() {
		if root.Constraint != nil {
			continue // a PEM file cannot express a root's constraints
		}
		if err := pem.Encode(&roots, &pem.Block{Type: "CERTIFICATE", Bytes: root.Certificate}); err != nil {
			return nil, err
		}
	}
	layer, err := tarred([]file{
		{name: "etc/ssl/certs/ca-certificates.crt", mode: 0o644, data: []byte(roots.String())},
		{name: "groupctl", mode: 0o755, data: program},
		{name: "usr/" + licensesFile, mode: 0o644, data: licenses},
	}, about.time)
	if err != nil {
		return nil, err
	}
	config, err := json.Marshal(map[string]any{
		"created": about.time.UTC().Format(time.RFC3339), "os": "linux", "architecture": architecture,
		"config": map[string]any{
			"User": "65534:65534", "Entrypoint": []string{"/groupctl"},
			"Labels": map[string]string{
				"org.opencontainers.image.title":    "groupctl",
				"org.opencontainers.image.version":  about.version,
				"org.opencontainers.image.revision": about.commit,
				"org.opencontainers.image.licenses": "Apache-2.0",
			},
		},
		"rootfs": map[string]any{"type": "layers", "diff_ids": []string{fmt.Sprintf("sha256:%x", sha256.Sum256(layer))}},
	})
	if err != nil {
		return nil, err
	}
	packed, err := gzipped(layer)
	if err != nil {
		return nil, err
	}
	tag := strings.ReplaceAll(about.version, "+", "-")
	manifest, err := json.Marshal([]map[string]any{{
		"Config": "config.json", "RepoTags": []string{"groupctl:" + tag, "groupctl:latest"}, "Layers": []string{"layer.tar"},
	}})
	if err != nil {
		return nil, err
	}
	return tarred([]file{
		{name: "manifest.json", mode: 0o644, data: manifest},
		{name: "config.json", mode: 0o644, data: config},
		{name: "layer.tar", mode: 0o644, data: packed},
	}, about.time)
}
