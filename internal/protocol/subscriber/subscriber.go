// Package subscriber is what origins and edges both know of subscribers: their values, the keys that come from the
// shared secret, and the feed by which edges follow an origin.
//
// It promises that the values alone let no viewer in: checking a password and deriving a link need the secret.
package subscriber

import (
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"

	"weir/internal/protocol/rights"
)

// Limits of the values.
const (
	MaxName     = 128 // bytes
	MaxPassword = 128 // bytes
	MaxPackages = 64  // of one subscriber, with their passes
)

// A Subscriber is what an edge needs to know of a customer.
type Subscriber struct {
	Name       string // never changes; [Fold] makes the key of it
	Hash       Hash
	Created    int64    // Unix seconds
	Expires    int64    // Unix seconds; 0: never
	Packages   []string // names, and each [Pass]; a name that no package has opens nothing
	Streams    int      // concurrent streams; 0: no limit
	MaxHeight  int      // lines; 0: no limit
	MaxBitrate int64    // bits a second; 0: no limit
	Suspended  bool
}

// PackagesExpired reports whether the expiry has passed. It ends the packages, and no pass.
func (s *Subscriber) PackagesExpired(now time.Time) bool {
	return s.Expires != 0 && now.Unix() >= s.Expires
}

// Expired reports whether the expiry has passed, and all passes have ended too.
func (s *Subscriber) Expired(now time.Time) bool {
	return s.PackagesExpired(now) && now.Unix() >= s.End()
}

// End returns the expiry, or the end of the last pass if that is later; 0: never.
func (s *Subscriber) End() int64 {
	if s.Expires == 0 {
		return 0
	}
	end := s.Expires
	for _, item := range s.Packages {
		if pass, isPass := ParsePass(item); isPass {
			end = max(end, pass.Ends)
		}
	}
	return end
}

// Fold returns the key of a name. Case does not count, since televisions capitalize the first letter that is typed.
// Nor does it count whether an accent is a character of its own, as in files from a Mac.
func Fold(name string) string {
	if IsPlain(name) {
		return name
	}
	return norm.NFC.String(strings.ToLower(norm.NFC.String(name)))
}

// IsPlain reports whether a name is ASCII without capitals. Most names are, and such a name is its own key.
func IsPlain[T string | []byte](name T) bool {
	for i := range len(name) {
		if b := name[i]; b >= utf8.RuneSelf || 'A' <= b && b <= 'Z' {
			return false
		}
	}
	return true
}

// A Package is a set of channels and videos.
type Package struct {
	Name     string   `json:"name"`
	All      bool     `json:"all,omitempty"`      // every channel and video
	Channels []string `json:"channels,omitempty"` // names: news stands for /live/news/
	Videos   []string `json:"videos,omitempty"`   // names: sintel stands for /vod/sintel/
	Groups   []string `json:"groups,omitempty"`   // of the catalogue, with their channels and videos; case does not count
	Series   []string `json:"series,omitempty"`   // of the catalogue; case does not count

	Countries rights.Countries `json:"countries,omitempty"` // where it opens them
}

// Equal reports whether two packages are the same.
func (p *Package) Equal(q *Package) bool {
	return p.Name == q.Name && p.All == q.All && slices.Equal(p.Channels, q.Channels) && slices.Equal(p.Videos, q.Videos) &&
		slices.Equal(p.Groups, q.Groups) && slices.Equal(p.Series, q.Series) && slices.Equal(p.Countries, q.Countries)
}
