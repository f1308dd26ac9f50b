package ffmpeg

import "testing"

func TestTheReleaseIsReadFromAnyBuild(t *testing.T) {
	f := func(version, library string, old, before7 bool) {
		t.Helper()
		tools := Tools{release: parseRelease("ffmpeg version " + version + " Copyright\nlibavformat    " + library)}
		if (tools.TooOld() != nil) != old || tools.Before(7, 0) != before7 {
			t.Errorf("%s with libavformat %s is taken for %v", version, library, tools.release)
		}
	}
	f("4.4.2-0ubuntu0.22.04.1", "58. 76.100", true, true)
	f("n5.0.3", "59. 16.100", true, true)
	f("5.1.9-0+deb12u1", "59. 27.100", false, true)
	f("10.0", "", false, false)
	f("N-99000-gabc", "58. 51.100", true, true)
	f("N-108000-gabc", "59. 30.100", false, true)
	f("2024.10.02-git", "61.  9.100", false, false)
	f("own", "", false, false)
}

// The operator reads why a card does not work, and not what followed from that.
func TestAProbeReportsItsCause(t *testing.T) {
	program := script(t, `printf 'libva info: 1.17\nCannot load libcuda.so.1\nNothing was written\n' >&2; exit 1`)
	if _, err := (Sandbox{}).output(t.Context(), program); err == nil || err.Error() != "Cannot load libcuda.so.1" {
		t.Error(err)
	}
}
