package tier

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// releasesFile lists the releases, at the root of the source.
const releasesFile = "RELEASES"

var releaseLine = regexp.MustCompile(`^([0-9][0-9A-Za-z.+~-]*)\s+([0-9a-f]{40})\n?$`)

// A RecordedRelease is a line of the file RELEASES.
type RecordedRelease struct {
	Version string
	Commit  string // the full hash
}

// Releases returns all releases, oldest first. There is at least one. It does not need git.
func Releases() ([]RecordedRelease, error) {
	root, err := SourceRoot()
	if err != nil {
		return nil, err
	}
	text, err := os.ReadFile(filepath.Join(root, releasesFile))
	if err != nil {
		return nil, err
	}
	var releases []RecordedRelease
	for line := range strings.Lines(string(text)) {
		if line == "\n" || strings.HasPrefix(line, "#") {
			continue
		}
		fields := releaseLine.FindStringSubmatch(line)
		if fields == nil {
			return nil, fmt.Errorf("%s: %q is not a version and a commit's full hash", releasesFile, line)
		}
		releases = append(releases, RecordedRelease{Version: fields[1], Commit: fields[2]})
	}
	if len(releases) == 0 {
		return nil, errors.New(releasesFile + " lists no release")
	}
	return releases, nil
}

// LastRelease returns the newest release.
func LastRelease() (RecordedRelease, error) {
	releases, err := Releases()
	if err != nil {
		return RecordedRelease{}, err
	}
	return releases[len(releases)-1], nil
}

// SourceRoot returns the nearest directory that has the file RELEASES, from the working directory upwards.
func SourceRoot() (string, error) {
	start, err := os.Getwd()
	if err != nil {
		return "", err
	}
	for dir := start; ; dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, releasesFile)); err == nil {
			return dir, nil
		}
		if dir == filepath.Dir(dir) {
			return "", fmt.Errorf("no file %s is in %s or above it", releasesFile, start)
		}
	}
}
