package playback_test

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"path"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench"
	"weir/bench/tier"
	"weir/internal/format/mpegts"
	"weir/internal/format/mpegts/streamtest"
	"weir/internal/media"
	"weir/internal/protocol/progressive"
	"weir/internal/storage/blob"
	"weir/origin"
	"weir/playlist"
)

// segmentTS returns a segment of a playlist of MPEG-TS as a player reads it.
func (r *rig) segmentTS(list string, s playlist.Segment) []byte {
	r.Helper()
	p := r.body(beside(list, s.URI))
	if s.Key != nil {
		if mpegts.Detect(p) {
			r.Fatalf("%s is in the clear", s.URI)
		}
		id, err := hex.DecodeString(strings.TrimSuffix(s.Key.URI, ".key"))
		r.must(err)
		iv, err := hex.DecodeString(strings.TrimPrefix(s.Key.IV, "0x"))
		r.must(err)
		secret := secretOf(media.KeyID(id))
		block, err := aes.NewCipher(secret[:])
		r.must(err)
		cipher.NewCBCDecrypter(block, iv).CryptBlocks(p, p)
		p = p[:len(p)-int(p[len(p)-1])]
	}
	if len(p)%188 != 0 || !bytes.HasPrefix(p, []byte{0x47, 0x40, 0}) || !s.Gap && !bytes.HasPrefix(p[188:], []byte{0x47, 0x50, 0}) {
		r.Fatalf("%s has %d bytes, which do not begin with the tables: %x", s.URI, len(p), p[:min(len(p), 200)])
	}
	return p
}

// sameList requires that the playlist of MPEG-TS in a directory says all that the one beside it does, but for the names.
func (r *rig) sameList(dir string) *playlist.Media {
	r.Helper()
	ts, other := r.list(dir+"ts.m3u8"), r.list(dir+"index.m3u8")
	same := slices.EqualFunc(ts.Segments, other.Segments, func(a, b playlist.Segment) bool {
		return a.Map == nil && progressive.IsSegment(a.URI) && a.Duration == b.Duration && a.ProgramDateTime.Equal(b.ProgramDateTime) &&
			a.Gap == b.Gap && a.Discontinuity == b.Discontinuity && (a.Key == nil) == (b.Key == nil) && (a.Key == nil || a.Key.URI == b.Key.URI)
	})
	if !same || ts.MediaSequence != other.MediaSequence || ts.DiscontinuitySequence != other.DiscontinuitySequence ||
		ts.EndList != other.EndList || ts.Type != other.Type || ts.TargetDuration != other.TargetDuration {
		r.Fatalf("%s has\n%s\nand\n%s", dir, ts.Append(nil), other.Append(nil))
	}
	return ts
}

// A player finds the same gaps, discontinuities and keys as in the other forms. A segment has one name and the same bytes
// in the live window, in spans, and on an origin that reads it from the archive.
func TestSegmentsOfMPEGTSAreTheSameEverywhere(t *testing.T) {
	tier.Long(t)
	for _, c := range []struct {
		scheme media.Scheme
		ts     bool
	}{{media.Clear, false}, {media.Clear, true}, {media.AES128, false}, {media.AES128, true}} {
		o, scheme := recorded, c.scheme
		o.Bucket, o.Defaults.Window, o.Defaults.Archive, o.Defaults.Retention = blob.NewMemory(), time.Minute, 10*time.Minute, 62*time.Second
		inRig(t, encrypting(o, &scheme, keys{}, nil), &strings.Builder{}, func(r *rig) {
			const live = "/live/c/hi/"
			f := r.feed(bench.FeedOptions{TS: c.ts, Start: time.Hour})
			r.push(f, 3)
			time.Sleep(2 * time.Second)
			f.Cut(5)
			r.push(f, 3)
			f.Restart(time.Minute)
			r.push(f, 3)
			sent, gaps, runs := map[string][]byte{}, 0, [][]byte{nil}
			for _, s := range r.sameList(live).Segments {
				if (s.Key != nil) != (scheme == media.AES128) {
					r.Fatalf("%s has the key %+v", s.URI, s.Key)
				}
				if s.Gap || s.Discontinuity {
					runs = append(runs, nil)
				}
				sent[s.URI] = r.segmentTS(live, s)
				if s.Gap {
					gaps++
				} else {
					runs[len(runs)-1] = append(runs[len(runs)-1], sent[s.URI]...)
				}
			}
			if gaps != 1 || len(runs) != 3 {
				r.Fatalf("%d gaps and %d runs", gaps, len(runs))
			}
			for i, run := range runs {
				if v := streamtest.Judge(run); v.Faults != nil || v.Units[0x100] != 150 || v.Units[0x101] == 0 {
					r.Errorf("%+v: run %d: %+v", c, i, v)
				}
			}
			r.push(f, 60)
			_, err := r.MakeAsset(r.Context(), origin.AssetRequest{Asset: "a", Channel: "c", Start: r.at(0), End: r.at(30)})
			r.must(err)
			for _, x := range []struct {
				*rig
				dir string
			}{{r, r.span(0, 0)}, {r, r.span(0, 30)}, {r.another(encrypting(o, &scheme, keys{}, nil)), r.span(0, 30)}, {r, "/vod/a/"}} {
				r.says(string(x.body(x.dir+"ts.m3u8")), "\nhi/ts.m3u8\n")
				same := 0
				for _, s := range x.sameList(x.dir + "hi/").Segments {
					p := x.segmentTS(x.dir+"hi/", s)
					if was := sent[path.Base(s.URI)]; was != nil && !bytes.Equal(p, was) {
						r.Errorf("%s of %s differs from the live segment", s.URI, x.dir)
					} else if was != nil {
						same++
					}
				}
				if renamed := x.dir == "/vod/a/" && scheme != media.Clear; same < len(sent)-1 && !renamed { // an asset has keys of its own
					r.Errorf("%s lists %d of %d segments", x.dir, same, len(sent))
				}
			}
		})
	}
}

// withSound pushes a video and its audio as two renditions.
func (r *rig) withSound(start time.Duration) *bench.Feed {
	return r.feed(bench.FeedOptions{Start: start, Rungs: []bench.Rung{{Path: "video", Source: "mute"}, {Path: "sound", Source: "sound"}}})
}

// Weak players need no second playlist for the audio. One that has fallen behind still receives it, though the channel
// has no DVR, and its clock goes on where the 33 bits of MPEG-TS start anew.
func TestSegmentsOfMPEGTSHaveTheirAudio(t *testing.T) {
	o := origin.Options{Defaults: origin.Channel{Window: 12 * time.Second, Retention: 30 * time.Second}}
	for _, start := range []time.Duration{0, 95440 * time.Second, 500_000 * time.Hour} {
		inRig(t, o, &strings.Builder{}, func(r *rig) {
			const list = "/live/c/video/ts.m3u8"
			f := r.withSound(start)
			r.push(f, 6)
			r.says(string(r.body("/live/c/index.m3u8")), "TYPE=AUDIO")
			r.lacks(string(r.body("/live/c/ts.m3u8")), "AUDIO", "I-FRAME")
			listed := r.list(list).Segments
			var whole []byte
			for _, s := range listed {
				whole = append(whole, r.segmentTS(list, s)...)
			}
			v := streamtest.Judge(whole)
			v.Faults = slices.DeleteFunc(v.Faults, func(fault string) bool { // unlike a stream, a segment may begin with audio
				return strings.HasSuffix(fault, "0x101: the first frame is no random access point")
			})
			if len(v.Faults) > 0 || v.Flagged > 0 || v.Units[0x100] == 0 || v.Units[0x101] < 500 {
				r.Errorf("from %v: %+v", start, v)
			}
			r.push(f, 8)
			var later []byte
			for _, s := range listed {
				later = append(later, r.segmentTS(list, s)...)
			}
			if r.list(list).Segments[0].ProgramDateTime.Before(listed[5].ProgramDateTime) || !bytes.Equal(later, whole) {
				r.Errorf("from %v: behind the window the segments have %d bytes, and within it %d", start, len(later), len(whole))
			}
		})
	}
}

// An upload of audio that is late leaves a segment silent for the viewers of that moment, and not for the whole DVR.
func TestASegmentOfMPEGTSWithoutItsAudioIsNotKept(t *testing.T) {
	inRig(t, recorded, &strings.Builder{}, func(r *rig) {
		const list = "/live/c/video/ts.m3u8"
		f := r.withSound(time.Hour)
		r.push(f, 4)
		time.Sleep(2 * time.Second)
		c := f.Cut(5)
		r.must(errors.Join(f.Media(r.Context(), 0, c), f.List(r.Context(), 0, c, false)))
		synctest.Wait()
		segments := r.list(list).Segments
		newest := beside(list, segments[4].URI)
		silent := r.request("GET", newest)
		r.says(silent.header.Get("Cache-Control"), "max-age=5,")
		r.must(errors.Join(f.Media(r.Context(), 1, c), f.List(r.Context(), 1, c, false)))
		r.push(f, 6)
		whole := r.request("GET", newest)
		r.lacks(whole.header.Get("Cache-Control"), "max-age=5,")
		if before, after := streamtest.Judge(silent.body).Units, streamtest.Judge(whole.body).Units; before[0x101] != 0 || after[0x101] == 0 {
			r.Errorf("the segment has %v, and then %v", before, after)
		}
	})
}

// Viewers who wait share one rendering, and one remuxing of the segment that it adds. They find no parts.
func TestAPlaylistOfMPEGTSWaitsForAWholeSegment(t *testing.T) {
	inRig(t, origin.Options{}, &strings.Builder{}, func(r *rig) {
		const hi = "/live/c/hi/ts.m3u8"
		c := r.chunker()
		c.push(21)
		r.lacks(string(r.body(hi)), "PART", "PRELOAD-HINT", "RENDITION-REPORT", "EXT-X-MAP")
		next, was, answers := r.list(hi).Next(), r.renderings(), make(chan answer, 3)
		for range 3 {
			go func() { answers <- r.request("GET", fmt.Sprint(hi, "?_HLS_msn=", next)) }()
		}
		c.push(3)
		if len(answers) > 0 {
			r.Fatalf("a part has ended the wait:\n%s", (<-answers).body)
		}
		c.push(1)
		for range 3 {
			m, err := playlist.ParseMedia((<-answers).body)
			if err != nil || m.Next() != next+1 {
				r.Fatalf("after segment %d: %+v, %v", next, m, err)
			}
			r.segmentTS(hi, m.Segments[len(m.Segments)-1])
		}
		if got := r.renderings() - was; got != 2 {
			r.Errorf("%v renderings, want 2", got)
		}
	})
}

// No name of MPEG-TS leads to the clear media of an encrypted title, also if it did a moment ago. Where the title
// cannot have the form, the URL that apps have kept leads to one that it has.
func TestMPEGTSGivesNoEncryptedTitleAway(t *testing.T) {
	scheme := media.Clear
	inRig(t, encrypting(recorded, &scheme, keys{}, nil), &strings.Builder{}, func(r *rig) {
		const hi = "/live/c/hi/"
		r.push(r.feed(bench.FeedOptions{}), 6)
		_, err := r.MakeAsset(r.Context(), origin.AssetRequest{Asset: "a", Channel: "c"})
		r.must(err)
		clear := r.list(hi + "ts.m3u8").Segments[0].URI
		r.body(hi + clear)
		r.body(r.span(1, 7) + "hi/ts.m3u8")

		scheme = media.AES128
		listed := r.list(hi + "ts.m3u8").Segments
		r.body(hi + listed[0].URI)
		r.refused(hi+clear, "is encrypted")
		r.says(string(r.body(r.span(1, 7)+"hi/ts.m3u8")), "METHOD=AES-128")
		_, _, otherKey := media.CutMark(listed[5].URI)
		r.refused(hi+strings.TrimSuffix(clear, ".ts")+".aes-128-"+otherKey.String()+".ts", "does not list")

		for _, scheme = range []media.Scheme{media.CBCS, media.CENC} {
			_, _, key := media.CutMark(r.list(hi + "index.m3u8").Segments[0].URI)
			for _, file := range []string{"ts.m3u8", clear, listed[0].URI, strings.TrimSuffix(clear, ".ts") + "." + string(scheme) + "-" + key.String() + ".ts"} {
				r.refused(hi+file, "is encrypted")
				r.refused("/vod/a/hi/"+file, "is encrypted")
			}
			for dir, other := range map[string]string{"/live/c/": "steady.m3u8", r.span(1, 7): "steady.m3u8", "/vod/a/": "index.m3u8"} {
				if got, want := r.body(dir+"ts.m3u8"), r.body(dir+other); !bytes.Equal(got, want) {
					r.Errorf("under %s, %sts.m3u8 is\n%s", scheme, dir, got)
				}
			}
		}

		scheme = media.Clear
		if a := r.request("GET", hi+listed[0].URI); a.status != http.StatusNotFound {
			r.Errorf("the clear title responds to an encrypted name with %d", a.status)
		}
	})
}

// A viewer who may watch only live cannot name the past by its time, and caches hold no segment under a second name.
func TestASegmentOfMPEGTSHasOneName(t *testing.T) {
	inRig(t, recorded, &strings.Builder{}, func(r *rig) {
		r.chunker().push(52)
		m := r.list("/live/c/hi/ts.m3u8")
		name, number := m.Segments[0].URI, fmt.Sprint(m.MediaSequence)
		epoch := strings.Split(name, "-")[3]
		r.body("/live/c/hi/" + name)
		for _, wrong := range []string{
			"deeper/" + name, "weir-ts-" + number + ".ts", "weir-ts-.ts", "weir-ts---" + number + ".ts", "weir-ts-mp4-init-" + number + ".ts",
			strings.Replace(name, epoch, "n0other", 1), strings.Replace(name, "-"+number, "-0"+number, 1),
			strings.Replace(name, "m4s", "ts", 1), strings.Replace(name, "m4s", "p0.m4s", 1),
			strings.Replace(name, "-"+number, fmt.Sprint("-", m.Next()), 1),
		} {
			if a := r.request("GET", "/live/c/hi/"+wrong); a.status != http.StatusNotFound {
				r.Errorf("%s: %d", wrong, a.status)
			}
		}
	})
}
