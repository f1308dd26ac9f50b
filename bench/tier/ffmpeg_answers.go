package tier

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// ffmpegQueries are the arguments by which each starting node asks FFmpeg what it can do.
var ffmpegQueries = []string{
	"-version", "-hide_banner -encoders", "-hide_banner -filters", "-hide_banner -protocols",
	"-nostdin -v error -f lavfi -i color=size=64x64:rate=1,drawtext=text=x -frames:v 1 -f null -",
}

// WithFFmpegsAnswers calls run with a script first on the PATH, which repeats what FFmpeg has once answered to the queries
// of a starting node, and hands all other work to FFmpeg. It is for the TestMain of tests that start many nodes, since
// Debian's FFmpeg takes a fifth of a second only to load its libraries. It returns run's exit code.
func WithFFmpegsAnswers(run func() int) int {
	ffmpeg, err := exec.LookPath("ffmpeg")
	if err != nil {
		return run() // the tests that need it say so
	}
	dir, err := os.MkdirTemp("", "weir-ffmpeg-")
	if err == nil {
		defer os.RemoveAll(dir)
		err = recordAnswers(ffmpeg, dir)
	}
	if err == nil {
		err = os.Setenv("PATH", dir+string(os.PathListSeparator)+os.Getenv("PATH"))
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "record FFmpeg's answers:", err)
		return 1
	}
	return run()
}

// recordAnswers writes the script into dir. The answers go into lib beside it, which FFmpeg's sandbox may read.
func recordAnswers(ffmpeg, dir string) error {
	if err := os.Mkdir(filepath.Join(dir, "lib"), 0o755); err != nil {
		return err
	}
	for _, query := range ffmpegQueries {
		answer, err := exec.Command(ffmpeg, strings.Fields(query)...).Output()
		if err != nil {
			continue // FFmpeg itself repeats a failure
		}
		if err := os.WriteFile(filepath.Join(dir, "lib", query), answer, 0o644); err != nil {
			return err
		}
	}
	const script = `#!/bin/sh
answer="${0%%/*}/lib/$*"
if [ -f "$answer" ]; then exec cat "$answer"; fi
exec %q "$@"
`
	return os.WriteFile(filepath.Join(dir, "ffmpeg"), fmt.Appendf(nil, script, ffmpeg), 0o755)
}
