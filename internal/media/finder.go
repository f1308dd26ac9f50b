package media

import "context"

// A Finder is a handler for viewers that also gives the sources behind its paths, for programs that read them.
type Finder interface {
	// Source returns the source for a viewer's path, and the file within that source; nil without an error: there is none.
	Source(ctx context.Context, path string) (src Source, file string, err error)
}
