package main

import (
	"os"
	"path/filepath"
)

// ffmpeg runs the tests that start FFmpeg once for each directory, with that first on the PATH.
func (r *runner) ffmpeg(dirs []string, tests set) {
	for _, dir := range dirs {
		r.report.step("FFmpeg in " + dir)
		path := "PATH=" + dir + string(os.PathListSeparator) + os.Getenv("PATH")
		c := pooled()
		c.env = []string{path}
		c.variant = filepath.Dir(dir)
		r.run(c.with("-short"), tests.where(func(t test) bool { return within(t.dir, usingFFmpeg) }))

		c.atOnce = cores()
		c.flags = []string{mostlyWaiting}
		r.run(c, tests.where(func(t test) bool { return within(t.dir, drivingFFmpeg) && !within(t.dir, usingFFmpeg) }))
		r.run(c, tests.where(isSmoke))
	}
}
