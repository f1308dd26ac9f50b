package input

import (
	"io"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"weir/encoder/ffmpeg"
)

const (
	maxListSize  = 1 << 20 // bytes of a local playlist in which names are looked for
	maxListDepth = 2       // a multivariant playlist, and its media playlists
)

// access returns the files and devices that FFmpeg needs for the input.
func (in *Input) access() ffmpeg.Access {
	a := ffmpeg.Access{Devices: in.Kind == Device || in.Kind == Args, AnyPort: in.Kind == Args}
	for _, word := range in.source {
		if in.Kind == Args {
			a.Files = append(a.Files, filesOf(word, maxListDepth)...)
			a.Files = append(a.Files, filesIn(word, "", maxListDepth)...) // filters name fonts and images
		} else if name, ok := strings.CutPrefix(word, "file:"); ok {
			a.Files = append(a.Files, filesOf(name, maxListDepth)...)
		}
	}
	if in.Kind == Args && slices.ContainsFunc(in.source, opensAgain) {
		a.Files = append(a.Files, directoriesOf(a.Files)...)
	}
	return a
}

// opensAgain reports whether an argument has FFmpeg open a file for each frame, as the text of a ticker or a webcam's
// image. A script replaces such a file by a new one, which only a rule for the directory covers.
func opensAgain(word string) bool { return word == "-loop" || strings.Contains(word, "reload=") }

// directoriesOf returns those of the regular files.
func directoriesOf(files []string) (dirs []string) {
	for _, name := range files {
		if info, err := os.Stat(name); err == nil && info.Mode().IsRegular() {
			dirs = append(dirs, filepath.Dir(name))
		}
	}
	return dirs
}

// filesOf returns a file, or the directory of a pattern of images. A playlist comes with the files that it names, and with
// its directory, where a live one gets more.
func filesOf(name string, depth int) []string {
	info, err := os.Stat(name)
	switch dir := filepath.Dir(name); {
	case err != nil && strings.ContainsAny(filepath.Base(name), "%*") && path.Ext(name) != "":
		return []string{dir}
	case err != nil, name == "/":
		return nil
	case depth == 0, !info.Mode().IsRegular(), !slices.Contains(listExtensions, strings.ToLower(path.Ext(name))):
		return []string{name}
	default:
		return append(filesIn(textOf(name), dir, depth-1), name, dir)
	}
}

// filesIn returns the files that a text names, relative to a directory. Names with spaces are quoted, or a whole line.
func filesIn(text, dir string, depth int) (files []string) {
	var names []string
	for _, separators := range []string{"\r\n", "\r\n'\"", "\r\n'\" =:,;|[]<>"} {
		names = append(names, strings.FieldsFunc(text, func(r rune) bool { return strings.ContainsRune(separators, r) })...)
	}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
		if !filepath.IsAbs(name) {
			name = filepath.Join(dir, name)
		}
		files = append(files, filesOf(name, depth)...)
	}
	return files
}

// textOf returns the start of a list; "": it cannot be read, which FFmpeg reports.
func textOf(name string) string {
	f, err := os.Open(name)
	if err != nil {
		return ""
	}
	defer f.Close()
	text, _ := io.ReadAll(io.LimitReader(f, maxListSize))
	return string(text)
}
