package e2e

import (
	"bytes"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"weir/bench/fixture/testport"
	"weir/bench/tier"
	"weir/internal/format/scte35/scte35test"
	"weir/playlist"
)

// feedRate is the constant rate of a feed with breaks, in bytes a second.
const feedRate = 100_000

// An adBreak is a break of a feed, from its first frame.
type adBreak struct {
	from, length time.Duration
	message      []byte
}

// A broadcast has two breaks, which are blue, with key frames at their splices. Its timestamps wrap between the
// message for the first and its start. weir encode pushes it to a pair: copied, below a copied top rendition, and
// encoded. At both origins each rendition has the breaks that tshark reads in the feed, from their first frame to their
// last.
func TestBreaksOfAFeedReachViewers(t *testing.T) {
	story(t, tier.Encoder)
	tier.Need(t, "ffmpeg", "ffprobe", "tshark")
	feed, breaks := feedWithBreaks(t)
	channels := []struct {
		name, ladder, markers string
		renditions            []string
	}{
		{"copy", "copy", "daterange", []string{"180p", "audio"}},
		{"tags", "copy", "original", []string{"180p", "audio"}},
		{"top", "[source, 180p, 90p]", "both", []string{"180p", "90p", "audio"}},
		{"encoded", "[144p, 90p]", "both", []string{"144p", "90p", "audio"}},
	}
	h := &house{t: t, dir: t.TempDir(), nodes: map[string]*process{}}
	port := testport.Loopback(t, 13)
	var inputs, views, ingests []string
	encoded, published := "channels:\n", "channels:\n"
	for _, c := range channels {
		inputs = append(inputs, port())
		encoded += fmt.Sprintf("  %s: {input: 'udp://%s', ladder: %s, preset: ultrafast, stall: 1m}\n", c.name, inputs[len(inputs)-1], c.ladder)
		published += fmt.Sprintf("  %s: {ad_markers: %s, window: 2m, retention: 3m}\n", c.name, c.markers)
	}
	h.file("peer.key", strings.Repeat("k", 32))
	links := []string{port(), port()}
	for i, link := range links {
		name, view, ingest, admin := fmt.Sprint("origin", i+1), port(), port(), port()
		views, ingests = append(views, "http://"+view), append(ingests, "http://"+ingest)
		h.file(name+".yaml", fmt.Sprintf("listen: %s\ningest: {listen: %s}\nadmin: {listen: %s}\npeer: {listen: %s, origins: [%s], key_file: peer.key}\n",
			view, ingest, admin, link, links[1-i])+published)
		h.run(name, "origin", "--config", filepath.Join(h.dir, name+".yaml"))
	}
	h.file("encoder.yaml", fmt.Sprintf("encoder: {origins: [%s], hardware: 'off'}\nadmin: {listen: %s}\n", strings.Join(ingests, ", "), port())+encoded)
	h.run("encoder", "encode", "--config", filepath.Join(h.dir, "encoder.yaml"))
	sendFeed(t, feed, inputs, func() bool {
		for _, c := range channels {
			if _, err := mediaAt(t.Context(), views[0]+"/live/"+c.name+"/audio/index.m3u8"); err != nil {
				return false
			}
		}
		return true
	})
	sent := time.Now()
	for _, c := range channels {
		for i, view := range views {
			for _, r := range c.renditions {
				base := view + "/live/" + c.name + "/" + r + "/"
				m := awaitMedia(t, base+"index.m3u8", "the time after the breaks", func(m *playlist.Media) bool {
					return len(m.Segments) > 0 && m.Segments[len(m.Segments)-1].ProgramDateTime.After(sent.Add(-7*time.Second))
				})
				t.Run(fmt.Sprint(c.name, "/", r, "/origin", i+1), func(t *testing.T) {
					defer func() {
						if t.Failed() {
							t.Logf("%s", m.Append(nil))
						}
					}()
					for k, s := range listedBreaks(t, m, c.markers, breaks) {
						if r != "audio" && i == 0 {
							checkFrames(t, base, m.Segments, s[0], s[1], breaks[k].length)
						}
					}
				})
			}
		}
	}
}

// markedWith returns the indexes of the segments with a kind of mark.
func markedWith(m *playlist.Media, kind playlist.CueKind) (list []int) {
	for i, s := range m.Segments {
		if slices.ContainsFunc(playlist.ReadCues(s.Marks), func(c playlist.Cue) bool { return c.Kind == kind }) {
			list = append(list, i)
		}
	}
	return list
}

// listedBreaks checks what a playlist says of the breaks. It returns the first segment of each, and the first after it.
func listedBreaks(t *testing.T, m *playlist.Media, markers string, want []adBreak) (spans [][2]int) {
	t.Helper()
	const near = 120 * time.Millisecond // a copied segment is dated by its decode time, two frames early
	outs, ins := markedWith(m, playlist.CueOut), markedWith(m, playlist.CueIn)
	tags, ranges := map[bool]int{true: 2}[markers != "daterange"], map[bool]int{true: 2}[markers != "original"]
	if len(outs) != tags || len(ins) != tags || len(m.DateRanges) != ranges {
		t.Fatalf("%d starts, %d ends and %d ranges with ad_markers: %s", len(outs), len(ins), len(m.DateRanges), markers)
	}
	segmentAt := func(date time.Time) int {
		return slices.IndexFunc(m.Segments, func(s playlist.Segment) bool { return s.ProgramDateTime.Sub(date).Abs() < near })
	}
	for i, b := range want {
		var span [2]int
		message := fmt.Sprintf("0x%X", b.message)
		if ranges > 0 {
			d := m.DateRanges[i]
			span = [2]int{segmentAt(d.Start), segmentAt(d.Start.Add(*d.Duration))}
			if d.SCTE35Out != message || *d.Planned != b.length || (*d.Duration-b.length).Abs() > near || span[0] < 0 || span[1] < 0 {
				t.Fatalf("break %d has the segments %v, and is not %+v", i+1, span, b)
			}
		}
		if tags > 0 {
			marked := [2]int{outs[i], ins[i]}
			if c := playlist.ReadCues(m.Segments[outs[i]].Marks)[0]; c.Splice != message || c.Duration != b.length || ranges > 0 && span != marked {
				t.Fatalf("break %d is marked as %+v on the segments %v, and dated at %v", i+1, c, marked, span)
			}
			span = marked
		}
		spans = append(spans, span)
	}
	if apart := m.Segments[spans[1][0]].ProgramDateTime.Sub(m.Segments[spans[0][0]].ProgramDateTime); (apart - want[1].from + want[0].from).Abs() > near {
		t.Errorf("the breaks start %v apart", apart)
	}
	return spans
}

// checkFrames decodes the segments of a break, from one index up to another, and those next to it. Exactly its own are blue.
func checkFrames(t *testing.T, base string, segments []playlist.Segment, from, to int, length time.Duration) {
	t.Helper()
	frames := 0
	for i := from - 1; i <= to; i++ {
		cmd := exec.Command("ffmpeg", "-v", "error", "-i", "pipe:0", "-fps_mode", "passthrough", "-vf", "scale=1:1", "-pix_fmt", "rgb24", "-f", "rawvideo", "pipe:1")
		media := ""
		for _, uri := range []string{segments[i].Map.URI, segments[i].URI} {
			part, err := get(t.Context(), base+uri)
			if err != nil {
				t.Fatal(err)
			}
			media += part
		}
		cmd.Stdin = strings.NewReader(media)
		pixels, err := cmd.Output()
		if err != nil {
			t.Fatal(err)
		}
		within, wrong := i >= from && i < to, 0
		for p := range slices.Chunk(pixels, 3) {
			if within {
				frames++
			}
			if blue := p[2] > p[0]; blue != within {
				wrong++
			}
		}
		if wrong > 0 {
			t.Errorf("%s has %d frames from the other side of the splice", segments[i].URI, wrong)
		}
	}
	if want := int(length / (40 * time.Millisecond)); frames != want {
		t.Errorf("the break has %d frames, want %d", frames, want)
	}
}

// feedLead is how much of a feed with breaks comes before its first message.
const feedLead = 10 * time.Second

// feedWithBreaks returns a transport stream, and its breaks as tshark reads them.
func feedWithBreaks(t *testing.T) (feed []byte, breaks []adBreak) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "feed.ts")
	run := func(program string, args ...string) string {
		out, err := exec.Command(program, args...).Output()
		if err != nil {
			t.Fatalf("%s: %v", program, err)
		}
		return string(out)
	}
	run("ffmpeg", "-nostdin", "-v", "error", "-f", "lavfi", "-i", "color=red:size=320x180:rate=25", "-f", "lavfi", "-i", "sine=sample_rate=48000", "-t", "36",
		"-vf", "drawbox=color=blue:t=fill:enable='between(n,365,459)+between(n,580,654)'", "-force_key_frames", "14.6,18.4,23.2,26.2",
		"-c:v", "libx264", "-preset", "ultrafast", "-bf", "2", "-g", "25", "-c:a", "aac", "-output_ts_offset", "95429", "-muxrate", fmt.Sprint(8*feedRate), path)
	first, err := strconv.ParseInt(strings.Trim(run("ffprobe", "-v", "error", "-select_streams", "v", "-read_intervals", "%+#1", "-show_entries", "packet=pts", "-of", "csv=p=0", path), ",\n"), 10, 64)
	if err != nil {
		t.Fatal(err)
	}
	const ms, wrap, adjustment = time.Millisecond, 1<<33 - 1, 1 << 32
	pts := func(at time.Duration) int64 { return (first + at.Milliseconds()*90) & wrap }
	insert := scte35test.Insert(1, true, pts(14600*ms), 3800*ms, true)
	signal := scte35test.Adjusted(scte35test.Signal((pts(23200*ms)-adjustment)&wrap, scte35test.Segmentation(2, 0x34, 3000*ms)), adjustment)
	messages := [][]byte{insert, insert, scte35test.Section(0, nil, nil), scte35test.Insert(7, true, pts(21000*ms), 0, false), scte35test.Cancel(7), signal,
		scte35test.Signal(pts(26200*ms), scte35test.Segmentation(2, 0x35, 0))}
	if feed, err = os.ReadFile(path); err != nil {
		t.Fatal(err)
	}
	fill := func(p, section []byte) {
		copy(p[4:], slices.Concat([]byte{0}, section, bytes.Repeat([]byte{0xff}, 183)))
	}
	for at, sent := 0, 0; at < len(feed); at += 188 {
		switch p := feed[at : at+188]; int(p[1]&31)<<8 | int(p[2]) {
		case 0x1000: // the PMT gets a registration, and a stream with PID 500
			s := p[5 : 4+p[7]]
			fill(p, scte35test.Seal(slices.Concat(s[:10], []byte("\xf0\x06\x05\x04CUEI"), s[12:], []byte("\x86\xe1\xf4\xf0\x00"))))
		case 0x1fff: // a message each second, in place of stuffing
			if sent < len(messages) && at > (int(feedLead.Seconds())+sent)*feedRate {
				copy(p, []byte{0x47, 0x41, 0xf4, 0x10 | byte(sent)})
				fill(p, messages[sent])
				sent++
			}
		}
	}
	if err := os.WriteFile(path, feed, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, x := range []struct {
		message              []byte
		filter, time, length string
	}{
		{insert, "scte35_si.event_id == 1", "scte35_si.splice_time.pts", "scte35_si.break.duration"},
		{signal, "scte35.splice_descriptor.segmentation_type_id == 0x34", "scte35_time.splice.pts", "scte35.splice_descriptor.segmentation_duration"},
	} {
		var at, adjusted, length int64
		said := run("tshark", "-r", path, "-Y", x.filter, "-T", "fields", "-e", x.time, "-e", "scte35.pts_adjustment", "-e", x.length)
		if _, err := fmt.Sscan(said, &at, &adjusted, &length); err != nil {
			t.Fatalf("tshark reads %q: %v", said, err)
		}
		breaks = append(breaks, adBreak{time.Duration((at+adjusted-first)&wrap) * ms / 90, time.Duration(length) * ms / 90, x.message})
	}
	return feed, breaks
}

// sendFeed sends a feed with breaks in real time. It repeats the feed's start until the channels are on air, so that no
// message is lost on a busy machine.
func sendFeed(t *testing.T, feed []byte, to []string, onAir func() bool) {
	t.Helper()
	socket, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer socket.Close()
	send := func(media []byte) {
		began := time.Now()
		for at := 0; at < len(media); at += 1316 {
			time.Sleep(time.Until(began.Add(time.Duration(at) * time.Second / feedRate)))
			for _, address := range to {
				a, _ := net.ResolveUDPAddr("udp", address)
				_, _ = socket.WriteTo(media[at:min(at+1316, len(media))], a) // nobody may listen yet
			}
		}
	}
	lead := int(feedLead.Seconds()-2) * feedRate / 188 * 188
	eventually(t, time.Minute, "the channels are on air", func() error {
		send(feed[:lead])
		if !onAir() {
			return fmt.Errorf("not all of %d", len(to))
		}
		return nil
	})
	send(feed[lead:])
}
