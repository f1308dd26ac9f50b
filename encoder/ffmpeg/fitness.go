package ffmpeg

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// A release is a version of FFmpeg. The zero value is one that is not known, and counts as the newest.
type release struct{ major, minor int }

var (
	releaseNumber = regexp.MustCompile(`^ffmpeg version n?(\d\d?)\.(\d+)`)
	libraryNumber = regexp.MustCompile(`(?m)^libavformat +(\d+)\. *(\d+)`)
)

// parseRelease reads the output of -version. A build from Git has no number, so its libavformat has to tell.
func parseRelease(text string) release {
	find := func(pattern *regexp.Regexp) (r release) {
		if m := pattern.FindStringSubmatch(text); m != nil {
			r.major, _ = strconv.Atoi(m[1])
			r.minor, _ = strconv.Atoi(m[2])
		}
		return r
	}
	own, library := find(releaseNumber), find(libraryNumber)
	switch {
	case own.major > 0, library.major == 0:
		return own
	case library.major == 59 && library.minor >= 27:
		return release{5, 1}
	}
	return release{major: max(1, library.major-54)} // 58 came with FFmpeg 4
}

// Before reports whether FFmpeg is known to be older than a release.
func (t *Tools) Before(major, minor int) bool {
	r := t.release
	return r.major > 0 && (r.major < major || r.major == major && r.minor < minor)
}

// Remedy is what an operator does about an FFmpeg that is too old or lacks something.
const Remedy = "install a complete FFmpeg 5.1 or later, and name it in encoder.ffmpeg if it is not the first in PATH"

// TooOld returns an error if FFmpeg lacks options that weir uses for videos and ladders.
func (t *Tools) TooOld() error {
	if t.Before(5, 1) {
		return fmt.Errorf("%s is FFmpeg %s, which is too old: weir needs 5.1 or later", t.Program, t.Version)
	}
	return nil
}

// A Kind is a kind of Component.
type Kind string

// The kinds of components.
const (
	Encoder  Kind = "encoder"
	Filter   Kind = "filter"
	Protocol Kind = "protocol"
)

// A Component is something that a build of FFmpeg may be without.
type Component struct {
	Kind Kind
	Name string
}

func (c Component) String() string { return string(c.Kind) + " " + c.Name }

// Lacks reports whether FFmpeg is known to be without a component. The first call for a kind may run FFmpeg.
func (t *Tools) Lacks(c Component) bool {
	if c.Kind == Encoder {
		return !t.Has(c.Name)
	}
	list := t.lists[c.Kind]
	return list != nil && len(list()) > 0 && !list()[c.Name]
}

// MapsTones reports whether FFmpeg can turn HDR into SDR.
func (t *Tools) MapsTones() bool { return !t.Lacks(Component{Filter, "zscale"}) }

// lazyLists returns for each kind a function that has FFmpeg list its components, once.
func lazyLists(program string, s Sandbox) map[Kind]func() map[string]bool {
	lists := map[Kind]func() map[string]bool{}
	for _, kind := range []Kind{Filter, Protocol} {
		lists[kind] = sync.OnceValue(func() map[string]bool {
			// Without a list nothing is known to be missing, and the run that needs a component reports it.
			text, _ := s.output(context.Background(), program, "-hide_banner", "-"+string(kind)+"s")
			return parseList(text)
		})
	}
	return lists
}

// parseList returns the names in a list of components. A name stands alone or behind its flags.
func parseList(text []byte) map[string]bool {
	names := map[string]bool{}
	for line := range bytes.Lines(text) {
		if f := strings.Fields(string(line)); len(f) > 0 {
			names[f[min(1, len(f)-1)]] = true
		}
	}
	return names
}

// ErrUnfit matches the error of an FFmpeg that cannot do what its arguments say, whatever its input is.
var ErrUnfit = errors.New("this FFmpeg cannot run weir's command")

type unfit struct{ error }

func (unfit) Is(target error) bool { return target == ErrUnfit }

var unfitLine = regexp.MustCompile(`Unrecognized option|Option (\S+ )?not found|No such filter|Unknown encoder|` +
	`Unknown bitstream filter|Protocol not found|Unable to parse .*option value|Invalid value .* specified for|` +
	`Error parsing (a )?filter|error while loading shared libraries`)

// findUnfit returns the first line in which FFmpeg rejects its arguments; nil: there is none.
func findUnfit(said []string) error {
	if i := slices.IndexFunc(said, unfitLine.MatchString); i >= 0 {
		return unfit{errors.New("FFmpeg: " + said[i])}
	}
	return nil
}

// Explain adds the cause and the remedy to an error that matches [ErrUnfit], and returns others as they are.
func (t *Tools) Explain(err error) error {
	if !errors.Is(err, ErrUnfit) {
		return err
	}
	why := "cannot run weir's command"
	if t.TooOld() != nil {
		why = "is too old"
	} else if strings.Contains(err.Error(), "zscale") {
		why = "cannot turn HDR into SDR"
	}
	return fmt.Errorf("%s %s %s (%w): %s", t.Program, t.Version, why, err, Remedy)
}
