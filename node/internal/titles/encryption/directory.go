package encryption

import (
	"context"

	"weir/internal/protocol/directory"
	"weir/origin/policy"
)

// Announcing returns the source of a directory that also says which titles are encrypted.
func (s *Service) Announcing(channels func() *directory.Directory) func() *directory.Directory {
	var last, from *directory.Directory
	var listed *policy.Rules
	var announced string
	var encrypted directory.Encrypted
	return func() *directory.Directory {
		d := channels()
		titles, err := s.Titles(context.Background())
		if err != nil || !s.Known() { // viewers receive the error
			titles = nil
		}
		epoch := s.o.Keys.Epoch()
		if d != nil && (d != from || titles != listed || epoch != announced) {
			if titles == nil {
				encrypted = nil
			} else if titles != listed || epoch != announced {
				encrypted = inEpoch(ForDirectory(*titles), epoch)
			}
			last, from, listed = new(*d), d, titles
			announced = epoch
			last.Encrypted, last.Unsure = encrypted, titles == nil
		}
		return last
	}
}

// ForDirectory returns titles as a directory lists them.
func ForDirectory(titles policy.Rules) directory.Encrypted {
	all := make(directory.Encrypted, len(titles))
	for title, scheme := range titles {
		all[title] = string(scheme)
	}
	return all
}

// inEpoch adds the epoch of the keys to the schemes. Edges of every release purge a title whose value changes.
func inEpoch(titles directory.Encrypted, epoch string) directory.Encrypted {
	for title, scheme := range titles {
		if scheme != "" && epoch != "" {
			titles[title] = scheme + " " + epoch
		}
	}
	return titles
}
