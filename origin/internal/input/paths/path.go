// Package paths says what the paths of pushed files mean: their type, their rendition, and which file
// a URI in a pushed playlist names.
package paths

import (
	"crypto/sha256"
	"encoding/hex"
	"math"
	"path"
	"strconv"
	"strings"

	"weir/origin/internal/response"
)

// Bounds of what an encoder may name.
const (
	MaxName   = 64  // bytes of a channel's or rendition's name
	MaxLength = 512 // bytes of a pushed file's path inside its channel
)

func ValidChannel(s string) bool {
	if s == "" || len(s) > MaxName || s[0] == '-' || s[0] == '_' {
		return false
	}
	return strings.Trim(s, "abcdefghijklmnopqrstuvwxyz0123456789-_") == ""
}

// MaxEncoder bounds the bytes of an encoder's name.
const MaxEncoder = 16

// ValidEncoder reports whether an encoder can push under this name, behind the @ of a channel's.
func ValidEncoder(s string) bool { return len(s) <= MaxEncoder && ValidChannel(s) }

// Clean reports whether p is a path of plain parts: none is empty or made of dots,
// and no byte is a control character or a backslash.
func Clean(p string) bool {
	for part := range strings.SplitSeq(p, "/") {
		if part == "" || part == "." || part == ".." {
			return false
		}
	}
	for i := 0; i < len(p); i++ {
		if p[i] < ' ' || p[i] == 0x7f || p[i] == '\\' {
			return false
		}
	}
	return true
}

// IsPlaylist reports whether a pushed file is a playlist, by its name.
func IsPlaylist(p string) bool { return withoutList(p) != p }

// withoutList is a playlist's path without its ending. Encoders on Windows write LIVE.M3U8.
func withoutList(p string) string {
	for _, ext := range []string{".m3u8", ".m3u"} {
		if n := len(p) - len(ext); n >= 0 && strings.EqualFold(p[n:], ext) {
			return p[:n]
		}
	}
	return p
}

// Rendition returns the name under which viewers see the rendition whose playlist is
// pushed at p. It is p less "/index.m3u8" or ".m3u8", and "main" where nothing is left.
//
// A viewer's URL has one part for the rendition, and not every byte an encoder may use is
// fit for it. So "/" becomes "~", and a name that had to be changed in any other way
// (characters outside A-Z a-z 0-9 . _ -, a "~" of its own, a dot in front, more than 64
// bytes) carries a mark of the true path, so that two paths are never one name.
//
// A stream that no playlist is pushed for is named as if one were, see [StreamPlaylist].
func Rendition(p string) string {
	if playlist, ok := StreamPlaylist(p); ok {
		p = playlist
	}
	name := withoutList(p)
	if dir, file := path.Split(name); strings.EqualFold(file, "index") && (dir == "" || !strings.EqualFold(path.Ext(p), ".m3u")) {
		name = strings.TrimSuffix(dir, "/")
	}
	if name == "" {
		return "main"
	}
	safe := strings.Map(func(r rune) rune {
		switch {
		case r >= 'a' && r <= 'z', r >= 'A' && r <= 'Z', r >= '0' && r <= '9', r == '.', r == '_', r == '-':
			return r
		case r == '/':
			return '~'
		}
		return '_'
	}, name)
	if strings.ReplaceAll(safe, "~", "/") == name && safe[0] != '.' && len(safe) <= MaxName {
		return safe
	}
	return Marked(safe, p)
}

// ValidRendition reports whether viewers can see a rendition under this name.
func ValidRendition(name string) bool {
	return name != "" && len(name) <= MaxName && name[0] != '.' &&
		strings.Trim(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-~") == ""
}

// Marked returns a safe name that is p's alone.
func Marked(safe, p string) string {
	sum := sha256.Sum256([]byte(p))
	return strings.TrimLeft(safe, ".")[:min(len(strings.TrimLeft(safe, ".")), MaxName-9)] + "~" + hex.EncodeToString(sum[:4])
}

// IsMedia reports whether a file of this name can be media that we publish.
func IsMedia(p string) bool {
	return response.ContentType(strings.ToLower(extOfPath(p)), true) != "application/octet-stream"
}

// IsMPD reports whether a pushed file is a DASH manifest, by its name.
func IsMPD(p string) bool { return strings.EqualFold(path.Ext(p), ".mpd") }

// Stem takes the last number out of a file's name, its ending aside. Files of one stem are the
// segments of one rendition: chunk-stream0-00012.m4s. ok is false where the name has no number.
func Stem(path string) (stem string, number uint64, ok bool) {
	from := strings.LastIndexByte(path, '/') + 1
	end := len(path)
	if dot := strings.LastIndexByte(path[from:], '.'); dot >= 0 {
		end = from + dot
	}
	digit := func(i int) bool { return path[i] >= '0' && path[i] <= '9' }
	for end > from && !digit(end-1) {
		end--
	}
	begin := end
	for begin > from && digit(begin-1) {
		begin--
	}
	if begin == end {
		return "", 0, false
	}
	number, err := strconv.ParseUint(path[begin:end], 10, 64)
	if err != nil {
		number = math.MaxUint64
	}
	return path[:begin] + "\x00" + path[end:], number, true
}
