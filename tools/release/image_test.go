package main

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"encoding/json"
	"io"
	"strings"
	"testing"
	"time"
)

func TestImage(t *testing.T) {
	build := about{version: "v1.2.3", commit: "abc", time: time.Unix(1_700_000_000, 0)}
	image, err := newImage([]byte("program"), []byte("license texts"), "arm64", build)
	if err != nil {
		t.Fatal(err)
	}
	if again, _ := newImage([]byte("program"), []byte("license texts"), "arm64", build); !bytes.Equal(image, again) {
		t.Error("two builds of the same program differ, want identical images")
	}
	files := map[string][]byte{}
	for r := tar.NewReader(bytes.NewReader(image)); ; {
		header, err := r.Next()
		if err == io.EOF {
			break
		}
		if err != nil {
			t.Fatal(err)
		}
		files[header.Name], _ = io.ReadAll(r)
	}
	var manifest []struct {
		Config   string
		RepoTags []string
		Layers   []string
	}
	if err := json.Unmarshal(files["manifest.json"], &manifest); err != nil || len(manifest) != 1 {
		t.Fatalf("got the manifest %s, %v; want one entry", files["manifest.json"], err)
	}
	if got := strings.Join(manifest[0].RepoTags, " "); got != "groupctl:v1.2.3 groupctl:latest" {
		t.Errorf("got the tags %s, want v1.2.3 and latest", got)
	}
	if config := string(files[manifest[0].Config]); !strings.Contains(config, `"User":"65534:65534"`) || !strings.Contains(config, `"architecture":"arm64"`) {
		t.Errorf("got the config %s, want user 65534 and architecture arm64", config)
	}
	if len(files[manifest[0].Layers[0]]) < 50_000 {
		t.Error("the layer is below 50 kB, want it to contain the root certificates")
	}
	unzipped, err := gzip.NewReader(bytes.NewReader(files[manifest[0].Layers[0]]))
	if err != nil {
		t.Fatal(err)
	}
	layer, err := io.ReadAll(unzipped)
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Contains(layer, []byte("license texts")) {
		t.Error("got a layer without the licenses, want them in it")
	}
}
