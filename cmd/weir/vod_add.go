package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/mattn/go-isatty"

	"weir/internal/format/units"
	"weir/internal/protocol/api"
	"weir/origin/jobs"
)

type vodAddCmd struct {
	File       string `arg:"" help:"A movie or episode in any format that FFmpeg reads, a folder of them, or a folder of ready-made HLS."`
	Name       string `arg:"" optional:"" help:"Its name: a-z, 0-9, - and _ (default: that of the file)."`
	Ladder     string `placeholder:"LADDER" help:"Renditions: 720p is that and all below it, 720p:3Mbit/s,360p just these (default: the origin's vod.ladder)."`
	jobFlags   `embed:""`
	Replace    bool   `help:"Replace a video of that name. Viewers who watch it play on."`
	Encryption string `placeholder:"SCHEME" complete:"none,cbcs,cenc,cbcs-cenc,aes-128" help:"How viewers receive it from its first moment on: cbcs, cenc, cbcs-cenc, aes-128 or none (default: what its name has, or vod.encryption)."`
	NoWait     bool   `help:"Return as soon as the file is uploaded."`

	operatorFlags `embed:""`
}

// jobFlags are the flags for [api.JobOptions]. Those that are nil were not given.
type jobFlags struct {
	BurnSubtitles string `placeholder:"LANG|N" help:"Draw bitmap subtitles into the video: those of a language, the file's Nth, or none."`
	AcceptDamage  *bool  `negatable:"" help:"Take a file with damage that FFmpeg can conceal, as recordings of broadcasts have."`
	FieldRate     *bool  `negatable:"" help:"Make a frame of each field of interlaced video, which keeps sport and shows smooth."`
	Loudness      *int   `placeholder:"LUFS" help:"Level each audio track to this loudness by EBU R 128, such as --loudness=-23. 0 leaves it as it is."`
	Surround      string `placeholder:"CODEC" help:"Always make a second audio group, in ac3 or eac3. With source, only a file with Dolby or more than two channels gets one."`
}

// options returns what the flags request.
func (f jobFlags) options() api.JobOptions {
	o := api.JobOptions{BurnSubtitles: f.BurnSubtitles, Surround: f.Surround}
	o.AcceptDamage = valueOrOff(f.AcceptDamage, api.OptionAcceptDamage, &o.Off)
	o.FieldRate = valueOrOff(f.FieldRate, api.OptionFieldRate, &o.Off)
	o.Loudness = valueOrOff(f.Loudness, api.OptionLoudness, &o.Off)
	return o
}

// valueOrOff returns the value of a flag. If that was given as false or 0, it adds the option to off.
func valueOrOff[T comparable](flag *T, option string, off *[]string) T {
	var zero T
	if flag == nil {
		return zero
	}
	if *flag == zero {
		*off = append(*off, option)
	}
	return *flag
}

// needEncoding reports whether the flags turn something on.
func (f jobFlags) needEncoding() bool {
	o := f.options()
	burns := o.BurnSubtitles != "" && o.BurnSubtitles != api.NoSubtitles
	return burns || o.AcceptDamage || o.FieldRate || o.Loudness != 0 || o.Surround != ""
}

// Help implements kong's HelpProvider.
func (vodAddCmd) Help() string {
	return `Uploads the file to the origin, which encodes it and then publishes it at /vod/NAME/index.m3u8. The
origin works on when the command is interrupted, and the same command goes on where it was, also with
the upload. Progress goes to standard error.

Subtitles, a poster and an .nfo file with the file's name go with it. A folder without a playlist is
read like vod.library: each movie and episode in it becomes a video. Run the command again to add
new files, and to apply changed subtitles without encoding.

Examples:
  weir vod add sintel.mkv
  weir vod add "Sintel (2010).mp4" sintel --ladder 720p --replace
  weir vod add "Shows/Sintel (2010)"
  weir vod add hls-folder --no-wait --json`
}

const (
	jobPoll = 250 * time.Millisecond
	// originAway is how long an origin may be away, as for a restart, before the command gives up.
	originAway = 2 * time.Minute
)

// Run implements the command.
func (c *vodAddCmd) Run(ctx context.Context, e env) error {
	if jobs.IsTree(c.File) {
		return c.addTree(ctx, e)
	}
	src, err := jobs.NewSource(c.File)
	if err == nil {
		err = src.Check()
	}
	if err != nil {
		return usageError{err}
	}
	if src.Folder && (c.Ladder != "" || c.needEncoding()) {
		return usageError{fmt.Errorf("%s is a folder, and is not encoded: leave out --ladder and the other flags about encoding", c.File)}
	}
	if src.Folder {
		c.jobFlags = jobFlags{} // there is nothing to turn off
	}
	path, err := filepath.Abs(c.File) // so that "." has a name
	if err != nil {
		return err
	}
	client, err := c.client()
	if err != nil {
		return err
	}
	a := &addition{client: client, src: src, wait: !c.NoWait, patience: originAway, meter: newMeter(e.err)}
	v, err := jobs.ReadBeside(ctx, path)
	if err != nil {
		a.meter.note([]string{"the files beside it are left out: " + err.Error()})
	}
	v.Film = cmp.Or(c.Name, jobs.NameOf(path, src.Folder))
	err = c.submit(ctx, a, filepath.Dir(path), v)
	if reason := reasonOf(err); reason == "film_exists" || reason == "job_exists" {
		return fmt.Errorf("%w (--replace, or a name after the file)", err)
	} else if err != nil {
		return err
	}
	if err := a.run(ctx); err != nil {
		return err
	}
	return c.print(e, a.job)
}

// print prints how a job stands when the command ends.
func (c *vodAddCmd) print(e env, j api.Job) (err error) {
	switch {
	case c.JSON:
		err = printJSON(e, j)
	case j.State == api.JobDone:
		how := span(j.Duration.Duration())
		if j.Speed > 0 {
			how += ", encoded at " + timesRealTime(j.Speed) + " real time"
		}
		_, err = fmt.Fprintf(e.out, "%s is ready (%s): %s\n", j.Film, how, j.Path)
	case !j.State.Ended():
		_, err = fmt.Fprintf(e.out, "%s is uploaded, and will play at %s: weir vod jobs shows how far it is.\n", j.Film, j.Path)
	}
	return cmp.Or(failureOf(j), err)
}

// failureOf returns why a job has ended without a film.
func failureOf(j api.Job) error {
	switch {
	case j.State == api.JobCancelled:
		return fmt.Errorf("%s: its job was cancelled", j.File)
	case j.Kept && j.Overtaken:
		return fmt.Errorf("%s (the work is kept for a day: weir vod retry %s --replace publishes it anyway)", j.Error, j.Film)
	case j.Kept:
		return fmt.Errorf("%s (the work is kept: weir vod retry %s goes on with it)", j.Error, j.Film)
	case j.State == api.JobFailed:
		return errors.New(j.Error)
	}
	return nil
}

// reasonOf returns the fixed word of an error of the API; "": it is another error.
func reasonOf(err error) string {
	if e, ok := errors.AsType[*api.Error](err); ok {
		return e.Reason
	}
	return ""
}

// An addition is the client's side of a job.
type addition struct {
	client   *api.Client
	src      *jobs.Source
	job      api.Job       // as the origin showed it last
	wait     bool          // for the job's end
	patience time.Duration // with an origin that is away, or takes no upload
	meter    *meter
}

// run follows the job, and prints its notes.
func (a *addition) run(ctx context.Context) error {
	err := a.follow(ctx)
	a.meter.note(a.job.Notes)
	a.meter.clear()
	return err
}

// follow uploads what the origin lacks, and waits for the job to end. It outlasts a restart of the origin.
func (a *addition) follow(ctx context.Context) error {
	var stuck time.Time // since when nothing advances; zero: it does
	for !a.job.State.Ended() && (a.wait || a.job.State == api.JobUploading) {
		was := a.job
		var uploadErr error
		if was.State == api.JobUploading {
			uploadErr = a.upload(ctx)
			if uploadErr == nil && a.job.State != api.JobUploading {
				stuck = time.Time{}
				continue
			} else if own, ok := errors.AsType[sourceError](uploadErr); ok {
				return own
			}
		} else {
			a.meter.job(was)
		}
		select {
		case <-time.After(jobPoll):
		case <-ctx.Done():
		}
		j, err := a.client.Job(ctx, was.Film) // it also says why an upload was cut off
		_, away := errors.AsType[*api.UnreachableError](err)
		switch {
		case ctx.Err() != nil && was.State == api.JobUploading:
			return errors.New("interrupted: the same command goes on with the upload")
		case ctx.Err() != nil:
			return fmt.Errorf("interrupted: the origin works on; the same command follows it again, weir vod cancel %s ends it", was.Film)
		case err != nil && !away, reasonOf(uploadErr) == "admin_token", reasonOf(uploadErr) == api.ReasonProxyLimit:
			return cmp.Or(err, uploadErr)
		case away:
			a.meter.show("away", 0, "waiting for the origin, which does not respond")
		case j.ID != was.ID:
			return fmt.Errorf("%s: its job was replaced by that of %s", was.File, j.File)
		default:
			a.job = j
			if j.State != api.JobUploading || j.Received > was.Received {
				stuck = time.Time{}
				continue
			}
		}
		if stuck.IsZero() {
			stuck = time.Now()
		} else if time.Since(stuck) > a.patience {
			return fmt.Errorf("%w; the same command goes on", cmp.Or(err, uploadErr, errors.New("the upload does not advance")))
		}
	}
	return nil
}

// A sourceError is why the file cannot be read.
type sourceError struct{ error }

// upload sends the rest of the source.
func (a *addition) upload(ctx context.Context) error {
	body, to := io.Pipe()
	sent := make(chan error, 1)
	go func() {
		err := a.src.Send(&uploadMeter{to: to, meter: a.meter, job: a.job, began: time.Now()}, a.job.Received)
		to.CloseWithError(err)
		sent <- err
	}()
	j, err := a.client.Upload(ctx, a.job, body)
	_ = body.Close()
	if own := <-sent; own != nil && !errors.Is(own, io.ErrClosedPipe) {
		return sourceError{fmt.Errorf("upload: %w", own)}
	}
	if err == nil {
		a.job = j
	}
	return err
}

// An uploadMeter shows the progress of what is written to it.
type uploadMeter struct {
	to    io.Writer
	meter *meter
	job   api.Job
	began time.Time
	sent  int64
}

// Write implements [io.Writer].
func (u *uploadMeter) Write(p []byte) (int, error) {
	done, took := u.job.Received+u.sent, time.Since(u.began).Seconds()
	details := units.Size(done) + " of " + units.Size(u.job.Size)
	if perSecond := float64(u.sent) / took; took > 0.5 && u.sent > 0 {
		details += fmt.Sprintf(", %s/s, %s left", units.Size(int64(perSecond)), span(time.Duration(float64(u.job.Size-done)/perSecond)*time.Second))
	}
	u.meter.bar(api.JobUploading, float64(done)/float64(u.job.Size), details)
	n, err := u.to.Write(p)
	u.sent += int64(n)
	return n, err
}

// A meter shows progress: on a terminal as one line that changes, elsewhere as a line for each step and each tenth of it.
type meter struct {
	to       io.Writer
	terminal bool
	step     string
	tenth    int
	shown    time.Time
	noted    []string
}

func newMeter(to io.Writer) *meter {
	f, ok := exact(to).(*os.File)
	return &meter{to: to, terminal: ok && isatty.IsTerminal(f.Fd()) && os.Getenv("TERM") != "dumb"}
}

func (m *meter) job(j api.Job) {
	m.note(j.Notes)
	var details string
	switch {
	case j.State == api.JobQueued:
		m.show(string(j.State), 0, "queued")
		return
	case j.State == api.JobEncoding && len(j.Machines) == 0:
		details = "waiting for an encoder"
	case j.State == api.JobEncoding && j.Speed > 0:
		details = fmt.Sprintf("%s real time, %s left", timesRealTime(j.Speed), span(j.Left.Duration()))
		if len(j.Machines) > 1 {
			details += fmt.Sprintf(", %d machines", len(j.Machines))
		}
	}
	m.bar(j.State, j.Progress, details)
}

func (m *meter) bar(step api.JobState, done float64, details string) {
	const width = 20
	done = min(max(done, 0), 1)
	line := fmt.Sprintf("%s %s  %s", step, wholePercent(done), details)
	if m.terminal {
		line = fmt.Sprintf("%-10s [%-*s] %4s  %s", step, width, strings.Repeat("#", int(done*width)), wholePercent(done), details)
	}
	m.show(string(step), int(done*10), strings.TrimSpace(line))
}

func (m *meter) show(step string, tenth int, line string) {
	switch since := time.Since(m.shown); {
	case m.terminal && (step != m.step || since > jobPoll/2):
		_ = redraw(m.to, "\r\x1b[?7l", line, "\x1b[K\x1b[?7h") // without wrapping, or a narrow terminal would scroll
	case !m.terminal && (step != m.step || tenth != m.tenth && since > time.Second || since > time.Minute):
		fmt.Fprintln(m.to, line)
	default:
		return
	}
	m.step, m.tenth, m.shown = step, tenth, time.Now()
}

// note prints the notes that are new.
func (m *meter) note(all []string) {
	for _, note := range all {
		if !slices.Contains(m.noted, note) {
			m.clear()
			fmt.Fprintln(m.to, "note: "+note)
			m.noted = append(m.noted, note)
		}
	}
}

// clear makes room for a line that stays.
func (m *meter) clear() {
	if m.terminal && m.step != "" {
		fmt.Fprint(exact(m.to), "\r\x1b[K")
	}
}

// wholePercent returns a share in percent, and 100 only for all.
func wholePercent(share float64) string { return fmt.Sprintf("%.0f%%", math.Floor(100*share)) }

func timesRealTime(speed float64) string {
	if speed < 1 {
		return fmt.Sprintf("%.2fx", speed)
	}
	return fmt.Sprintf("%.1fx", speed)
}
