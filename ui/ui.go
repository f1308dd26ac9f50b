// Package ui holds the operator's page and the viewers' pages, as the script build has bundled them
// from src. README.md says how they are written.
package ui

import (
	"embed"
	"io/fs"
)

//go:embed dist
var dist embed.FS

// Files returns the bundles: the directories admin, player and launcher, and licences.txt. A binary that was built
// without npm has none of them.
func Files() fs.FS {
	files, err := fs.Sub(dist, "dist")
	if err != nil {
		panic("BUG: " + err.Error())
	}
	return files
}
