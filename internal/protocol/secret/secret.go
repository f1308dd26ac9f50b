// Package secret has the one table of what a service must keep from strangers, and of the machines that may hold each.
//
// It promises that a row is all that a new secret needs in order to be masked in the config and the settings, sealed on its
// way to edges, withheld from other roles, deleted from a machine that leaves, and kept by a start from a snapshot. Tests fail
// for a config key, a file or a kind of record that is neither in the table nor known to be harmless.
package secret

import (
	"path"
	"slices"
	"strings"
	"time"

	"weir/internal/protocol/api"
)

// A Secret is a row of the table. Its sentences are those of the reference.
type Secret struct {
	Name    string
	Does    string
	Holders api.Parts // the roles of joined machines; an encoder of a fleet also has all records
	Exposes string    // what a former holder can do

	// Keys are the config keys that have it or name its file, as in a separate node's file and without the indexes of lists.
	Keys []string
	// Files are patterns of paths in the state directory of weir serve. A directory stands for all below it.
	Files []string
	// Records are the kinds of records that have it.
	Records []string
	// Bulk says that it has too many records for a copy of each change beside the snapshots.
	Bulk bool

	Replacement *Replacement // nil: weir secret replace does not know it
	ByHand      string       // how an operator replaces it then
}

// A Replacement says how weir secret replace changes a secret.
type Replacement struct {
	Grace time.Duration // the default of how long a former secret counts
	// Least bounds that for secrets that nodes show each other: they do not all change in the same instant.
	Least time.Duration
	// Late has the new secret take over in the middle of the grace. A node that is away can only learn it from the others
	// while they still use the former one.
	Late bool
	// Fixed says that no operator chooses the grace, since nodes accept only the secret in use.
	Fixed bool
	// Shown says that operators need the new secret, so a replacement waits until it has taken over.
	Shown bool
	// Users are the parts that the change would cut off or leave behind if their release did not know the secret.
	Users []string
	// Needs are the parts of which at least one must take the new secret.
	Needs []string
	// AtOrigin says that only an origin can replace it.
	AtOrigin bool
	// Missing says why a node may lack the secret.
	Missing string
	// Ends is what stops working with the former secret, so that the operator has to confirm; "": nothing that they notice.
	Ends string
	// AtRemoval has an origin replace it when a machine that held it was removed.
	AtRemoval bool
	// After names the secret that has to be replaced first then, since it lets that machine learn the new one.
	After string
}

// Replaceable returns the secrets that weir secret replace knows.
func Replaceable() []Secret {
	return slices.DeleteFunc(slices.Clone(All()), func(s Secret) bool { return s.Replacement == nil })
}

// Names returns those of the [Replaceable] secrets.
func Names() (all []string) {
	for _, s := range Replaceable() {
		all = append(all, s.Name)
	}
	return all
}

// Named returns the secret with a name, or nil.
func Named(name string) *Secret {
	return find(func(s *Secret) bool { return s.Name == name })
}

// InKey returns the secret that a config key has or whose file it names, or nil. The key may be written as in weir.yaml, with
// the indexes of lists, and with a slash and the name of a file in its directory.
func InKey(key string) *Secret {
	key = plainKey(key)
	return find(func(s *Secret) bool { return slices.Contains(s.Keys, key) })
}

// IsBelow reports whether a config key has a secret, itself or in a key below it.
func IsBelow(key string) bool {
	section := plainKey(key) + "."
	isWithin := func(k string) bool { return strings.HasPrefix(k+".", section) }
	return find(func(s *Secret) bool { return slices.ContainsFunc(s.Keys, isWithin) }) != nil
}

// InFile returns the secrets that may be in a file, by its path in the state directory.
func InFile(name string) (all []Secret) {
	for _, s := range All() {
		if matches(s.Files, name) {
			all = append(all, s)
		}
	}
	return all
}

// IsMedia reports whether a path in the state directory is that of catch-up, a recording, a video or its upload. Only those
// stay on a machine that has left, and in the clear in an encrypted backup.
func IsMedia(name string) bool {
	return matches([]string{"origin/live", "origin/vod", "origin/objects", "origin/jobs/*/source"}, name)
}

// matches reports whether a path, or a directory on the way to it, fits one of the patterns.
func matches(patterns []string, name string) bool {
	for ; name != "." && name != "/"; name = path.Dir(name) {
		for _, pattern := range patterns {
			if fits, _ := path.Match(pattern, name); fits { // a test tries each pattern
				return true
			}
		}
	}
	return false
}

// IsHeldBy reports whether a machine of a role, such as [api.PartEdge], may have the secret.
func (s Secret) IsHeldBy(role string) bool {
	parts := map[string]api.Parts{api.PartOrigin: api.OnOrigin, api.PartEdge: api.OnEdge, api.PartEncoder: api.OnEncoder}
	return s.Holders&parts[role] != 0
}

func find(is func(*Secret) bool) *Secret {
	all := All()
	for i := range all {
		if is(&all[i]) {
			return &all[i]
		}
	}
	return nil
}

// plainKey returns a key as the table has it.
func plainKey(key string) string {
	key, _, _ = strings.Cut(key, "/")
	var names []string
	for name := range strings.SplitSeq(key, ".") {
		name, _, _ = strings.Cut(name, "[")
		isNode := len(names) == 0 && (name == api.PartOrigin || name == api.PartEdge)
		isIndex := strings.Trim(name, "0123456789") == "" && !slices.Equal(names, []string{"channels"})
		if !isNode && !isIndex {
			names = append(names, name)
		}
	}
	if len(names) > 2 && names[0] == "channels" {
		return "channels.*." + names[len(names)-1]
	}
	return strings.Join(names, ".")
}
