package tier

import (
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// FFmpegWith skips a test if the FFmpeg on the PATH was built without a component, such as the filter zscale or the
// protocol srt. Debian's has all that the tests use.
func FFmpegWith(t testing.TB, kind, name string) {
	t.Helper()
	list, err := exec.CommandContext(t.Context(), "ffmpeg", "-hide_banner", "-"+kind+"s").Output()
	if err != nil {
		t.Fatalf("ffmpeg -%ss: %v", kind, err)
	}
	if !slices.Contains(strings.Fields(string(list)), name) {
		Unsupported(t, "this FFmpeg has no", kind, name)
	}
}
