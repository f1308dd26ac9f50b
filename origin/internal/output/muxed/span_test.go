package muxed_test

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/internal/format/mpegts/streamtest"
	"weir/internal/media"
	"weir/internal/protocol/progressive"
	"weir/internal/transport/web"
	"weir/origin/internal/output/playback"
	"weir/origin/internal/response"
	"weir/origin/internal/storage/dvr"
	"weir/playlist"
)

// aired is when a channel begins. The 33 bits of its dates in 90 kHz wrap two seconds later.
var aired = time.Unix((18_900<<33)/90000-2, 0).UTC()

// A channel has aired folders, each as a period. Tests change its segments only while no request runs.
type channel struct {
	*folder
	tracks map[string][]media.Segment
	files  map[string][]byte // by track and name
	lost   sync.Map          // names that it lists, and has no more
	opened atomic.Int64      // segments
	live   bool
}

// air returns a channel that has aired folders one after the other.
func air(t testing.TB, folders ...*folder) *channel {
	t.Helper()
	c := &channel{folder: folders[0], tracks: map[string][]media.Segment{}, files: map[string][]byte{}}
	p, _, err := c.Describe(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	files := map[string][]byte{}
	read := func(f *folder, track, name string) []byte {
		file := filepath.Join(f.dir, track, name)
		if files[file] == nil {
			if files[file], err = os.ReadFile(file); err != nil {
				t.Fatal(err)
			}
		}
		return files[file]
	}
	starts := aired
	for period, f := range folders {
		var ends time.Time
		for _, track := range p.Tracks() {
			l, _, _ := f.List(t.Context(), track, media.Query{})
			date := starts
			for stored := range l.Segments.All() {
				data := read(f, track, stored.Name())
				s := media.Segment{Number: uint64(len(c.tracks[track])), Timeline: uint64(period), Epoch: "e", Ext: filepath.Ext(stored.Name()),
					Date: date, Duration: stored.Duration, Size: int64(len(data))}
				if stored.Init != nil {
					s.Init = media.Once(&f.memo, "init "+track, func() *media.Init {
						return dvr.ParseInit(fmt.Sprint("init-", period), read(f, track, stored.Init.Name))
					})
				}
				c.tracks[track], c.files[track+"/"+s.Name()], date = append(c.tracks[track], s), data, s.End()
			}
			if track == "0" {
				ends = date
			}
		}
		starts = ends
	}
	return c
}

func (c *channel) List(_ context.Context, track string, _ media.Query) (*media.Listing, media.Caching, error) {
	if !c.live {
		return nil, aMinute, response.Absent("off_air", "the channel has only a past", 0)
	}
	return &media.Listing{Track: track, Segments: media.Slice(c.tracks[track]), Target: time.Second, Live: &media.Live{}, Ended: true}, aMinute, nil
}

func (c *channel) Open(_ context.Context, track, name string) (media.File, error) {
	data := c.files[track+"/"+name]
	if _, lost := c.lost.Load(track + "/" + name); lost || data == nil {
		return media.File{}, response.NoFile(name, 0)
	}
	c.opened.Add(1)
	return media.File{Body: web.Bytes(data), Left: time.Hour}, nil
}

func (c *channel) Past(text string) (media.Source, error) {
	s, err := playlist.ParseSpan(text)
	return past{c, s}, err
}

type past struct {
	*channel
	span playlist.Span
}

func (p past) List(_ context.Context, track string, _ media.Query) (*media.Listing, media.Caching, error) {
	list := slices.DeleteFunc(slices.Clone(p.tracks[track]), func(s media.Segment) bool {
		return !s.End().After(p.span.Start) || !p.span.Open() && !s.Date.Before(p.span.End)
	})
	if len(list) == 0 {
		return nil, aMinute, response.Absent("expired", "nothing of that time is kept", 0)
	}
	return &media.Listing{Track: track, Span: p.span, Segments: media.Slice(list), Target: time.Second, Ended: true}, aMinute, nil
}

// origin returns a handler that has the channel in the place of the video sintel, and has kept nothing yet.
func (c *channel) origin() web.Handler {
	return new(progressive.Group).Viewers(&playback.Mount{Renderings: c, Count: func(response.Kind, int, error) {},
		Find: func(_ context.Context, _, _, rest string) (media.Source, string, error) { return c, rest, nil }})
}

// catchUp returns the file of a channel's first seconds.
func catchUp(seconds int) string {
	return playlist.Span{Start: aired, End: aired.Add(time.Duration(seconds) * time.Second)}.String() + "/" + progressive.Stream
}

func rangeOf(from, n int64) string { return fmt.Sprintf("bytes=%d-%d", from, from+n-1) }

func lengthOf(t testing.TB, resp *web.Response) int64 {
	t.Helper()
	_, total, ok := web.ParseContentRange(resp.Get("Content-Range"))
	if resp.Status != http.StatusPartialContent || !ok {
		t.Fatalf("the response to a range is %d", resp.Status)
	}
	return total
}

// padding returns the bytes of the null packets, and the most of them in a row.
func padding(p []byte) (all, longest int) {
	row := 0
	for packet := range slices.Chunk(p, 188) {
		row += 188
		if packet[1] != 0x1f || packet[2] != 0xff {
			row = 0
		}
		all, longest = all+min(row, 188), max(longest, row)
	}
	return all, longest
}

const withAudio = h264 + " -map 1:a -c:a aac" + mp4 + apart

// Whatever was recorded, catch-up has every frame, in slots that were large enough at once and have little padding.
func TestCatchUpIsAFileWithAllFrames(t *testing.T) {
	tier.Long(t)
	for name, options := range map[string]string{
		"separate audio":          withAudio,
		"two languages":           h264 + " -map 1:a -map 1:a -c:a aac" + mp4 + apart + "␣a:1,agroup:x,language:fra",
		"open GOPs with AC-3":     " -map 0:v -c:v libx265 -preset ultrafast -x265-params keyint=10:min-keyint=10:log-level=none -map 1:a -c:a ac3" + mp4 + together,
		"MPEG-TS with MP3":        h264 + " -map 1:a -c:a libmp3lame -b:a 64k" + together,
		"MPEG-TS that wraps":      h264 + " -map 1:a -c:a aac -output_ts_offset 95440" + apart,
		"cuts between key frames": h264 + " -g 15 -map 1:a -c:a aac -hls_flags split_by_time" + mp4 + together,
		"black and silent":        h264 + " -vf lutyuv=16:128:128 -map 1:a -af volume=0 -c:a aac" + mp4 + apart,
		"radio":                   " -map 1:a -c:a aac -var_stream_map a:0" + mp4,
	} {
		t.Run(name, func(t *testing.T) {
			c := air(t, encode(t, options))
			resp, p := get(t, c.origin(), catchUp(5))
			v := streamtest.Judge(p)
			if resp.Status != http.StatusOK || resp.Get("Accept-Ranges") != "bytes" || !strings.HasSuffix(resp.Get("ETag"), `-0"`) || v.Faults != nil || v.Flagged > 0 {
				t.Fatalf("%d with the tag %s: %+v", resp.Status, resp.Get("ETag"), v)
			}
			_, times := play(t, p, "")
			video, audio := times[0], times[1]
			if len(video) != 40 && name != "radio" || audio[len(audio)-1]-audio[0] < 3900 {
				t.Fatalf("%d frames of video, and audio from %d to %d ms", len(video), audio[0], audio[len(audio)-1])
			}
			for i, at := range video {
				if off := at - 100*i - audio[0]; off < -50 || off > 50 {
					t.Fatalf("frame %d is %d ms off the audio", i, off)
				}
			}
			nulls, longest := padding(p)
			t.Logf("%d kbit/s are padding", nulls*8/4000)
			most := 200_000
			if strings.HasPrefix(name, "MPEG-TS") { // its slots have room for splitting two tracks of audio into frames
				most = 260_000
			}
			if nulls*8/4 > most || longest > 10*188 {
				t.Errorf("%d bytes of %d are padding, with %d in a row", nulls, len(p), longest)
			}
		})
	}
}

// threeHours returns a channel of 10,800 segments of video, and more of audio.
func threeHours(t testing.TB) *channel {
	return air(t, slices.Repeat([]*folder{encode(t, withAudio)}, 3*3600/4)...)
}

func TestThreeHoursOfCatchUpReadOnlyWhatARangeHas(t *testing.T) {
	c := threeHours(t)
	h := c.origin()
	resp, first := get(t, h, catchUp(3*3600), "Range", "bytes=0-187")
	total := lengthOf(t, resp)
	n := c.opened.Swap(0)
	if first[0] != 0x47 || n != 2 {
		t.Errorf("%d segments were read for the first packet, want one of video and one of audio", n)
	}
	for _, from := range []int64{total / 2, total - 1000} {
		resp, p := get(t, h, catchUp(3*3600), "Range", rangeOf(from, 1000))
		// A slot may need the first segment of its period, or the last of the period before.
		n := c.opened.Swap(0)
		if n > 10 || len(p) != 1000 {
			t.Errorf("%d segments were read for %d bytes from %d on", n, len(p), from)
		}
		other, same := get(t, c.origin(), catchUp(3*3600), "Range", rangeOf(from, 1000), "If-Range", resp.Get("ETag"))
		c.opened.Store(0)
		if lengthOf(t, other) != total || !bytes.Equal(p, same) {
			t.Errorf("another origin has other bytes from %d on", from)
		}
	}
}

// BenchmarkFirstByteOfCatchUp measures an origin that has not laid the span out before.
func BenchmarkFirstByteOfCatchUp(b *testing.B) {
	c := threeHours(b)
	for b.Loop() {
		resp, _ := get(b, c.origin(), catchUp(3*3600), "Range", "bytes=0-187")
		lengthOf(b, resp)
	}
}

// An encoder has returned with B-frames, and a segment is missing. Each range is from an origin that has read nothing else.
func TestAllOriginsHaveTheSameRangesOfCatchUp(t *testing.T) {
	c := air(t, encode(t, h264+" -bf 0 -map 1:a -c:a aac"+mp4+apart), encode(t, withAudio))
	c.tracks["0"][6].Gap = true
	resp, whole := get(t, c.origin(), catchUp(8))
	if v := streamtest.Judge(whole); v.Faults != nil || v.Flagged > 0 || v.Units[0x100] != 70 {
		t.Errorf("%+v", v)
	}
	for from := 0; from < len(whole); from += 20_011 {
		to := min(from+21_000, len(whole))
		part, p := get(t, c.origin(), catchUp(8), "Range", rangeOf(int64(from), int64(to-from)), "If-Range", resp.Get("ETag"))
		if lengthOf(t, part) != int64(len(whole)) || !bytes.Equal(p, whole[from:to]) {
			t.Fatalf("the bytes from %d on differ", from)
		}
	}
}

// A player that has started goes on while the start of its span expires. A segment that is lost gives another version.
func TestAVersionOfCatchUpNeverChanges(t *testing.T) {
	c := air(t, encode(t, withAudio))
	h := c.origin()
	resp, whole := get(t, h, catchUp(4))
	tag, rest := resp.Get("ETag"), fmt.Sprintf("bytes=%d-", len(whole)/2)
	c.lost.Store("0/e-0.m4s", true)
	c.tracks["0"] = c.tracks["0"][1:]
	if resp, _ := get(t, h, catchUp(4)); resp.Get("ETag") == tag {
		t.Error("a file without the first segment has the same tag")
	}
	if _, p := get(t, h, catchUp(4), "Range", rest, "If-Range", tag); !bytes.Equal(p, whole[len(whole)/2:]) {
		t.Error("the second half has changed")
	}
	if resp, _ := get(t, h, catchUp(3), "Range", rest, "If-Range", tag); resp.Status != http.StatusOK {
		t.Errorf("the tag opens its file at the path of another span: %d", resp.Status)
	}

	c.lost.Store("1/e-3.m4s", true)
	c.tracks["1"][3].Gap = true
	resp, err := h.Serve(t.Context(), &web.Request{Method: http.MethodGet, Path: "/vod/sintel/" + catchUp(4), Header: web.NewHeader("Range", rest, "If-Range", tag)})
	if err == nil {
		_, err = web.ReadAll(t.Context(), resp.Body, 1<<20)
		resp.Close()
	}
	if web.ReasonOf(err) != "segment_lost" {
		t.Errorf("without a segment of audio: %v", err)
	}
	if resp, p := get(t, h, catchUp(4), "Range", rest, "If-Range", tag); resp.Status != http.StatusOK || streamtest.Judge(p).Units[0x100] != 30 {
		t.Errorf("afterwards: %d, %+v", resp.Status, streamtest.Judge(p))
	}
}

// The video has 250 key frames a second, where its listing says nothing of that. No frame is cut off.
func TestChunksThatAreTooLargeGetLargerSlots(t *testing.T) {
	usual, dense := encode(t, withAudio), encode(t, withAudio+" -r 250 -g 1 -s 32x18")
	resp, p := get(t, air(t, dense).origin(), catchUp(4))
	if v := streamtest.Judge(p); v.Faults != nil || v.Units[0x100] < 975 || strings.HasSuffix(resp.Get("ETag"), `-0"`) {
		t.Errorf("from the start, with the tag %s: %+v", resp.Get("ETag"), v)
	}
	want := 40 + streamtest.Judge(p).Units[0x100]

	c := air(t, usual, dense)
	h := c.origin()
	resp, err := h.Serve(t.Context(), &web.Request{Method: http.MethodGet, Path: "/vod/sintel/" + catchUp(8)})
	if err != nil {
		t.Fatal(err)
	}
	_, err = web.ReadAll(t.Context(), resp.Body, 64<<20)
	resp.Close()
	if err == nil {
		t.Error("the first response looks complete")
	}
	again, p := get(t, h, catchUp(8), "Range", "bytes=1000-", "If-Range", resp.Get("ETag"))
	if v := streamtest.Judge(p); again.Status != http.StatusOK || v.Faults != nil || v.Units[0x100] != want {
		t.Errorf("the second is %d, with %+v", again.Status, v)
	}
	if _, same := get(t, c.origin(), catchUp(8), "Range", "bytes=1000-", "If-Range", again.Get("ETag")); !bytes.Equal(same, p[1000:]) {
		t.Error("another origin has other bytes for the new tag")
	}
}

// Catch-up that can have no length still plays.
func TestCatchUpWithoutSizesIsAStream(t *testing.T) {
	c := air(t, encode(t, withAudio))
	c.tracks["0"][2].Size = 0
	if resp, p := get(t, c.origin(), catchUp(4)); !resp.Endless || streamtest.Judge(p).Units[0x100] != 40 {
		t.Errorf("%d, %+v", resp.Status, streamtest.Judge(p))
	}
}

// A live stream ends before a format that players do not follow, and one that starts anew begins with that format. Catch-up
// would start over, so it goes on.
func TestALiveStreamEndsWhereItsFormatChanges(t *testing.T) {
	tier.Long(t)
	const hevc = " -map 0:v -c:v libx265 -preset ultrafast -x265-params keyint=10:min-keyint=10:open-gop=0:log-level=none"
	first := encode(t, h264+" -map 1:a -c:a aac"+mp4+together)
	for options, ends := range map[string]bool{
		hevc + " -map 1:a -c:a aac" + mp4 + together:                                true,
		h264 + " -map 1:a -c:a aac -ac 2" + mp4 + together:                          true,
		h264 + " -map 1:a -c:a aac -ar 44100" + together:                            true,
		h264 + " -map 1:a -c:a ac3" + mp4 + together:                                true,
		h264 + mp4 + " -var_stream_map v:0":                                         true,
		h264 + " -map 1:a -map 1:a -c:a aac" + mp4 + " -var_stream_map v:0,a:0,a:1": true,
		h264 + " -s 128x72 -map 1:a -c:a aac -b:a 32k" + mp4 + together:             false,
	} {
		c := air(t, first, encode(t, options))
		all := c.tracks["0"]
		c.live, c.tracks["0"] = true, all[:4]
		mount := &playback.Mount{Renderings: c, Count: func(response.Kind, int, error) {},
			Find: func(_ context.Context, _, _, rest string) (media.Source, string, error) { return c, rest, nil }}
		fetch := func(ctx context.Context, path string) (*web.Response, error) {
			return mount.Serve(ctx, &web.Request{Method: http.MethodGet, Path: path})
		}
		list, _, err := progressive.Offer(t.Context(), fetch, "/live/tv/index.ts")
		if err != nil {
			t.Fatal(err)
		}
		c.tracks["0"], list[0].End = all, 0
		resp, err := progressive.Open(t.Context(), t.Context(), fetch, list[0])
		if err != nil {
			t.Fatal(err)
		}
		running, err := web.ReadAll(t.Context(), resp.Body, 64<<20)
		resp.Close()
		_, anew := get(t, c.origin(), progressive.Stream)
		_, startOver := get(t, c.origin(), playlist.SpanMark+strconv.FormatInt(aired.Unix(), 10)+"/"+progressive.Stream)
		want := map[bool][3]int{true: {40, 40, 80}, false: {80, 60, 80}}[ends]
		for i, p := range [][]byte{running, anew, startOver} {
			if n := streamtest.Judge(p).Units[0x100]; n != want[i] || err != nil {
				t.Errorf("%s: stream %d has %d frames, want %d: %v", options, i, n, want[i], err)
			}
		}
	}
}
