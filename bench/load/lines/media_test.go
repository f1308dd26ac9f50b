package lines

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"weir/encoder/ffmpeg"
	"weir/encoder/ladder"
)

// repository is its root, from the directory in which the tests run.
const repository = "../../.."

// A variant is one of the padded ladder.
type variant struct {
	width, height int
	rate          int // of the video, in kbit/s
	bandwidth     int // with audio, as the playlists of plain files state it
}

// paddedVariants have the upper bit rates of the ladder 720p, in frames so small that decoding costs little.
var paddedVariants = []variant{{128, 72, 500, 636}, {160, 90, 950, 1090}, {192, 108, 1500, 1650}, {224, 126, 2900, 3050}}

// paddedLadder returns a file with those variants, and a key frame every 2 s.
func paddedLadder(t testing.TB) string {
	args := "-f lavfi -i testsrc2=s=224x126:r=25 -t 64"
	for i, v := range paddedVariants {
		args += fmt.Sprintf(" -map 0:v -s:v:%[1]d %[2]dx%[3]d -b:v:%[1]d %[4]dk -maxrate:v:%[1]d %[4]dk -bufsize:v:%[1]d %[4]dk",
			i, v.width, v.height, v.rate)
	}
	args += " -c:v libx264 -preset ultrafast -pix_fmt yuv420p -g 50 -sc_threshold 0 -x264-params filler=1:qpmin=30"
	return cached(t, "padded", args, func(file string) { must(t, run(ffmpegCommand(args, file))) })
}

// noise returns a file with 64 s of AAC. It has whole frames and no edit list, so it loops without a gap.
func noise(t testing.TB) string {
	const args = "-f lavfi -i anoisesrc=r=48000 -frames:a 3000 -c:a aac -aac_coder fast -b:a 128k"
	return cached(t, "noise", args, func(file string) {
		raw := filepath.Join(t.TempDir(), "noise.aac")
		must(t, run(ffmpegCommand(args, raw)))
		must(t, run(ffmpegCommand("-i", raw, "-c", "copy", file)))
	})
}

// namedLadder returns a file with the video of the ladder 720p, in the order of its multivariant playlist. It is
// encoded ahead, by the arguments that weir gives FFmpeg for a live channel with default settings.
func namedLadder(t testing.TB) string {
	const source = "-f lavfi -i testsrc2=s=1280x720:r=25 -f lavfi -i sine=r=48000 -t 16 " +
		"-c:v libx264 -preset ultrafast -pix_fmt yuv420p -c:a aac -movflags empty_moov+frag_keyframe"
	plan := namedPlan(t)
	order := variantOrder(plan)
	return cached(t, "named", fmt.Sprint(source, plan.Args, order), func(file string) {
		dir := t.TempDir()
		input := filepath.Join(dir, "source.mp4")
		output := filepath.Join(dir, "ladder.mp4")
		must(t, run(ffmpegCommand(source, input)))
		encode(t, plan, input, output)
		must(t, run(ffmpegCommand("-i", slices.Concat([]string{output}, order, []string{"-c", "copy", file})...)))
	})
}

func namedPlan(t testing.TB) *ladder.Plan {
	tools, err := ffmpeg.Find(t.Context(), "ffmpeg", ffmpeg.Sandbox{})
	must(t, err)
	words, err := ladder.Expand("720p")
	must(t, err)
	named, err := ladder.Parse(slices.DeleteFunc(words, func(word string) bool { return word == ladder.Source }))
	must(t, err)
	media := &ladder.Media{
		Video: &ladder.VideoInfo{Width: 1280, Height: 720, FrameRate: 25, Codec: "avc1.42c01f"},
		Audio: []ladder.AudioInfo{{Codec: "mp4a.40.2", Channels: 1}},
	}
	settings := &ladder.Settings{Codec: "h264", Preset: "veryfast", Segment: 2 * time.Second, Chunk: time.Second / 3, Tools: tools}
	plan, err := ladder.New(&named, media, settings)
	must(t, err)
	return plan
}

// variantOrder returns the arguments by which FFmpeg takes a plan's video in the order of its places.
func variantOrder(plan *ladder.Plan) (args []string) {
	var videos []int
	for i, track := range plan.Tracks {
		if track.Kind == "video" {
			videos = append(videos, i)
		}
	}
	slices.SortStableFunc(videos, func(a, b int) int { return cmp.Compare(plan.Tracks[a].Place, plan.Tracks[b].Place) })
	for _, i := range videos {
		args = append(args, "-map", fmt.Sprint("0:", i))
	}
	return args
}

// encode runs a plan from one file into another.
func encode(t testing.TB, plan *ladder.Plan, input, output string) {
	from, err := os.Open(input)
	must(t, err)
	defer from.Close()
	to, err := os.Create(output)
	must(t, err)
	defer to.Close()
	progress, err := os.OpenFile(os.DevNull, os.O_WRONLY, 0)
	must(t, err)
	defer progress.Close()
	var log strings.Builder
	cmd := exec.Command("ffmpeg", plan.Args...)
	cmd.Stdin = from
	cmd.Stdout = to
	cmd.Stderr = &log
	cmd.ExtraFiles = []*os.File{progress}
	if err := cmd.Run(); err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, &log)
	}
}

// making lets one test make a file while the others wait for it.
var making sync.Mutex

// cached returns the path of an MP4 file in bin, and has it written unless an earlier run did so by the same recipe.
func cached(t testing.TB, name, recipe string, write func(file string)) string {
	making.Lock()
	defer making.Unlock()
	dir, err := filepath.Abs(filepath.Join(repository, "bin", "_lines"))
	must(t, err)
	file := filepath.Join(dir, fmt.Sprintf("%s-%.4x.mp4", name, sha256.Sum256([]byte(recipe))))
	if _, err := os.Stat(file); err == nil {
		return file
	}
	must(t, os.MkdirAll(dir, 0o755))
	unfinished := filepath.Join(dir, fmt.Sprintf("unfinished-%d.mp4", os.Getpid()))
	write(unfinished)
	must(t, os.Rename(unfinished, file))
	return file
}

// ffmpegCommand returns FFmpeg with the words of a text as arguments, and then more, which may contain spaces.
func ffmpegCommand(words string, more ...string) *exec.Cmd {
	return exec.Command("ffmpeg", append(strings.Fields("-nostdin -y -v error "+words), more...)...)
}
