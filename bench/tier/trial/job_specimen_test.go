package trial

import (
	"os"
	"path"
	"testing"

	"weir/bench/tier"
	"weir/internal/protocol/api"
)

// noEncoding is a part of the key vod. It leaves the pieces of a job to an encoder, which never comes.
const noEncoding = "on_origin: false, encoders: [farm]"

// writeJob has an origin plan the transcoding of a video.
func writeJob(t *testing.T, weir, dir string) any {
	n := &operated{node: newOperable(t, "vod: {"+smallTitles+", "+noEncoding+"}\n")}
	n.startAs(weir)
	n.ready()
	source, err := os.ReadFile(movieOf(t, "smptebars", "anullsrc")) // which keep the specimen small
	must(t, err)
	n.call("PUT", "/vod/movie", string(source), nil)
	job := n.awaitMovie(api.JobEncoding)
	n.keep(dir)
	return job
}

// openJob resumes the job. Only its tier encodes it, since FFmpeg does that at the lowest priority. The origin has the
// default length of segments, so six of them can only come from the job's settings.
func openJob(t *testing.T, s specimen) {
	var began api.Job
	s.readNotes(&began)
	config, state := "", api.JobDone
	if tier.Short(t) {
		config, state = "vod: {"+noEncoding+"}\n", api.JobEncoding
	}
	n := &operated{node: newOperable(t, config)}
	n.load(s.dir)
	n.start()
	n.ready()
	job := n.awaitMovie(state)
	if job.ID != began.ID || job.Size != began.Size || state == api.JobEncoding && job.Pieces != began.Pieces {
		t.Errorf("the job is %+v, and was %+v", job, began)
	}
	if state == api.JobDone {
		variant := path.Dir(firstURI.FindString(n.text(n.view + "/vod/movie/index.m3u8")))
		n.stockOf([]string{"/vod/movie/" + variant + "/"}, 6)
	}
}

func (n *operated) awaitMovie(state api.JobState) (job api.Job) {
	n.Helper()
	n.until("the job to be "+string(state), func() bool {
		n.call("GET", "/jobs/movie", "", &job)
		return job.State == state || job.State.Ended()
	})
	if job.State != state {
		n.Fatalf("the job is %+v, want %s", job, state)
	}
	return job
}
