package clientfile

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/textfile"
)

// A reader returns values as Kafka's clients use them: trimmed, and with the variables of config.providers
// resolved (KIP-297, KIP-421). It keeps the first error.
type reader struct {
	properties map[string]property
	getenv     func(string) string
	files      *textfile.Rereader
	err        error
}

// with returns a new reader that has the same environment and files.
func (r *reader) with(properties map[string]property) *reader {
	return &reader{properties: properties, getenv: r.getenv, files: r.files}
}

func (r *reader) has(key string) bool { _, ok := r.properties[key]; return ok }

func (r *reader) where(key string) string { return r.properties[key].where(key) }

// get returns the value of a key, or "" if it is not set.
func (r *reader) get(key string) string {
	value := r.properties[key].value
	if strings.Contains(value, "${") && r.properties["config.providers"].value != "" {
		var err error
		if value, err = r.resolve(value); err != nil && r.err == nil {
			r.err = fmt.Errorf("%s %w%s", r.where(key), err, r.encodingHint(key))
		}
	}
	return strings.TrimFunc(value, func(letter rune) bool { return letter <= ' ' })
}

// resolve substitutes ${provider:path:key} and ${provider:key}. As in Kafka, a variable of an undeclared
// provider is left unchanged.
func (r *reader) resolve(value string) (string, error) {
	variables := regexp.MustCompile(`\$\{([^}:]*):(?:([^}]*?):)?([^}]*)\}`)
	named := strings.Split(r.properties["config.providers"].value, ",")
	var failed error
	resolved := variables.ReplaceAllStringFunc(value, func(variable string) string {
		parts := variables.FindStringSubmatch(variable)
		for _, name := range named {
			if strings.TrimSpace(name) != parts[1] {
				continue
			}
			found, err := r.provide(parts[1], parts[2], parts[3])
			if err != nil && failed == nil {
				failed = err
			}
			return found
		}
		return variable
	})
	return resolved, failed
}

func (r *reader) provide(provider, path, key string) (string, error) {
	class := strings.TrimSpace(r.properties["config.providers."+provider+".class"].value)
	switch class[strings.LastIndexByte(class, '.')+1:] {
	case "FileConfigProvider":
		text, err := r.files.Read(path)
		if err != nil {
			return "", fmt.Errorf("refers to a file that cannot be read: %w", withoutPath(err))
		}
		properties, err := parseProperties(text)
		if err != nil {
			return "", fmt.Errorf("refers to a file that cannot be read: %w", err)
		}
		found, ok := properties[key]
		if !ok {
			return "", errors.New("refers to a key that is not in the file; check the ${…} reference")
		}
		return found.value, nil
	case "DirectoryConfigProvider":
		if key != filepath.Base(key) {
			return "", errors.New("refers to a directory, but the last part of the ${…} reference is not a file name")
		}
		text, err := r.files.Read(filepath.Join(path, key))
		if err != nil {
			return "", fmt.Errorf("refers to a file that cannot be read: %w", withoutPath(err))
		}
		return strings.TrimRight(text, "\r\n"), nil
	case "EnvVarConfigProvider":
		found := r.getenv(key)
		if found == "" {
			return "", errors.New("refers to an environment variable that is not set; check the ${…} reference")
		}
		return found, nil
	}
	return "", errors.New("refers to an unsupported provider in config.providers; groupctl supports FileConfigProvider, DirectoryConfigProvider and EnvVarConfigProvider")
}

// withoutPath removes the path from an error, because a typo in the file may have appended a password to it.
func withoutPath(err error) error {
	if at, ok := errors.AsType[*os.PathError](err); ok {
		return at.Err
	}
	return err
}
