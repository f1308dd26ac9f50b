package transcode

import (
	"path/filepath"
	"testing"
)

// One wrong timestamp does not keep the queue busy for hours. A still image over long audio is no such fault.
func TestHoursWithoutVideoAndAudioAreDamage(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	const leap = "-fps_mode passthrough -vf setpts=PTS+gte(N\\,3)*3700/TB "
	clipIn(t, dir, "still.mkv", "1/1", x264+"-bf 0 -an "+leap+"hole.mkv"+x264+"-bf 0 -c:a mp2 -bsf:a setts=ts=N*625*DURATION "+leap)
	hole := Source{Path: filepath.Join(dir, "hole.mkv")}
	_, err := planOf(t, hole, Settings{})
	refused(t, err, "hole.mkv: probe: the file is damaged at 0:00:02, where it has neither video nor audio for 1:01:41.*--accept-damage")
	_, err = planOf(t, hole, Settings{AcceptDamage: true})
	must(t, err)
	_, err = planOf(t, Source{Path: filepath.Join(dir, "still.mkv")}, Settings{})
	must(t, err)
}
