package hlsfolder

import (
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"path"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"

	"weir/internal/transport/web"
)

const (
	maxPath  = 600 // bytes: with the video's name and version it is a key of a bucket
	maxLinks = 16
)

var errOutside = errors.New("it leads out of the folder")

// A tree finds files in a folder, and never leaves it.
type tree struct {
	fsys fs.FS
	dirs map[string]string // the paths of directories without symbolic links
}

// A regularFile is a regular file of the folder.
type regularFile struct {
	name   string // as playlists reach it
	source string // without symbolic links
	size   int64
}

// isRemote reports whether a URI has a scheme, a host or an absolute path.
func isRemote(uri string) bool {
	scheme, _, found := strings.Cut(uri, ":")
	return strings.HasPrefix(uri, "/") || found && scheme != "" && unicode.IsLetter(rune(scheme[0])) &&
		strings.Trim(strings.ToLower(scheme), "abcdefghijklmnopqrstuvwxyz0123456789+-.") == ""
}

// resolve finds the file that a URI in a directory names. FFmpeg writes names without escaping them, with backslashes
// on Windows, and macOS stores accents decomposed: each reading is tried.
func (t tree) resolve(dir, uri string) (regularFile, error) {
	if isRemote(uri) {
		return regularFile{}, fmt.Errorf("%s is an absolute URL or path: a video must be whole in its folder", withoutQuery(uri))
	}
	bare := strings.ReplaceAll(withoutQuery(uri), `\`, "/")
	names := []string{strings.ReplaceAll(uri, `\`, "/"), bare}
	if decoded, err := url.PathUnescape(bare); err == nil {
		names = append([]string{decoded}, names...)
	}
	for _, name := range names {
		for _, spelled := range []string{name, norm.NFC.String(name), norm.NFD.String(name)} {
			at, err := t.find(path.Join(dir, spelled))
			if err == nil {
				return at, nil
			}
			if !errors.Is(err, fs.ErrNotExist) {
				return regularFile{}, fmt.Errorf("%s: %w", bare, err)
			}
		}
	}
	return regularFile{}, fmt.Errorf("%s: %w", path.Join(dir, names[0]), fs.ErrNotExist)
}

// withoutQuery also keeps the secrets of signed URLs out of errors.
func withoutQuery(uri string) string {
	if i := strings.IndexAny(uri, "?#"); i >= 0 {
		uri = uri[:i]
	}
	if u, err := url.Parse(uri); err == nil && u.User != nil {
		u.User = nil
		return u.String()
	}
	return uri
}

// find returns the regular file at a clean path.
func (t tree) find(name string) (regularFile, error) {
	switch {
	case !utf8.ValidString(name) || len(name) > maxPath || strings.ContainsFunc(name, func(r rune) bool { return r == '\\' || unicode.IsControl(r) }):
		return regularFile{}, fmt.Errorf("a path must be UTF-8 without control characters, of at most %d bytes", maxPath)
	case !fs.ValidPath(name):
		return regularFile{}, errOutside
	}
	source, info, err := t.follow(name, new(int))
	if err != nil {
		return regularFile{}, err
	}
	if !info.Mode().IsRegular() {
		return regularFile{}, errors.New("it is not a regular file")
	}
	return regularFile{name, source, info.Size()}, nil
}

// follow resolves the symbolic links in a path, and counts them in links.
func (t tree) follow(name string, links *int) (source string, info fs.FileInfo, err error) {
	dir := path.Dir(name)
	real, known := t.dirs[dir]
	if !known && dir != "." {
		if real, _, err = t.follow(dir, links); err != nil {
			return "", nil, err
		}
		t.dirs[dir] = real
	}
	source = path.Join(real, path.Base(name))
	if info, err = fs.Lstat(t.fsys, source); err != nil || info.Mode()&fs.ModeSymlink == 0 {
		return source, info, err
	}
	target, err := fs.ReadLink(t.fsys, source)
	if err != nil {
		return "", nil, err
	}
	next := path.Join(real, target)
	if path.IsAbs(target) || !fs.ValidPath(next) {
		return "", nil, fmt.Errorf("the symbolic link %s: %w; if viewers may have its target, copy that into the folder", source, errOutside)
	}
	*links++
	if *links > maxLinks {
		return "", nil, fmt.Errorf("the symbolic link %s is part of a loop", source)
	}
	return t.follow(next, links)
}

// relative returns the URI by which a playlist in dir names a path.
func relative(dir, name string) string {
	up := ""
	for ; dir != "." && !strings.HasPrefix(name, dir+"/"); dir = path.Dir(dir) {
		up += "../"
	}
	if dir != "." {
		name = name[len(dir)+1:]
	}
	uri := up + web.EscapePath("/" + name)[1:]
	if first, _, _ := strings.Cut(uri, "/"); strings.Contains(first, ":") { // it would be a scheme: RFC 3986 section 4.2
		return "./" + uri
	}
	return uri
}
