package bench

import (
	"bytes"
	"fmt"
	"math"
	"time"
)

// What FFmpeg's dash muxer writes beside media. It says less here than there: what a reader
// could need, in the same form.

// mpd is the manifest; kind is dynamic, or static once the encoder has ended.
func (f *ChunkFeed) mpd(kind string) []byte {
	var b bytes.Buffer
	us := f.opts.Segment.Microseconds()
	early := max(0, f.opts.Segment-f.opts.Part).Seconds()
	fmt.Fprintf(&b, `<?xml version="1.0" encoding="utf-8"?>
<MPD xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
	xmlns="urn:mpeg:dash:schema:mpd:2011"
	profiles="urn:mpeg:dash:profile:isoff-live:2011"
	type="%s"
	availabilityStartTime="%s"
	maxSegmentDuration="PT%.1fS"
	minBufferTime="PT%.1fS">
	<ServiceDescription id="0">
	</ServiceDescription>
	<Period id="0" start="PT0.0S">
`, kind, f.began.UTC().Format("2006-01-02T15:04:05.000Z"), f.opts.Segment.Seconds(), f.opts.Segment.Seconds())
	for _, s := range f.streams {
		set, representation := `contentType="audio"`, `mimeType="audio/mp4" codecs="mp4a.40.2" bandwidth="16000" audioSamplingRate="48000"`
		if s.video {
			set, representation = `contentType="video"`, `mimeType="video/mp4" codecs="avc1.42c00a" bandwidth="60000" width="96" height="54"`
		}
		fmt.Fprintf(&b, `		<AdaptationSet id="%d" %s startWithSAP="1" segmentAlignment="true" bitstreamSwitching="true">
			<Resync dT="%d" type="0"/>
			<Representation id="%d" %s>
				<Resync dT="%d" type="1"/>
				<SegmentTemplate timescale="1000000" duration="%d" availabilityTimeOffset="%.3f" availabilityTimeComplete="false" initialization="init-stream$RepresentationID$.m4s" media="chunk-stream$RepresentationID$-$Number%%05d$.m4s" startNumber="1">
				</SegmentTemplate>
			</Representation>
		</AdaptationSet>
`, s.index, set, f.opts.Part.Microseconds(), s.index, representation, us, us, early)
	}
	b.WriteString("\t</Period>\n</MPD>\n")
	return b.Bytes()
}

// master is the multivariant playlist, which FFmpeg pushes before those that it names.
func (f *ChunkFeed) master() []byte {
	var b bytes.Buffer
	b.WriteString("#EXTM3U\n#EXT-X-VERSION:7\n")
	audio := ""
	for _, s := range f.streams {
		if !s.video {
			fmt.Fprintf(&b, "#EXT-X-MEDIA:TYPE=AUDIO,GROUP-ID=\"group_A1\",NAME=\"audio_%d\",DEFAULT=%s,URI=\"%s\"\n", s.index, yes(audio == ""), s.list())
			audio = `,AUDIO="group_A1"`
		}
	}
	for _, s := range f.streams {
		if s.video {
			codecs := "avc1.42c00a"
			if audio != "" {
				codecs += ",mp4a.40.2"
			}
			// The first has most of everything, as ladders are written.
			fmt.Fprintf(&b, "#EXT-X-STREAM-INF:BANDWIDTH=%d,RESOLUTION=96x54,CODECS=\"%s\"%s\n%s\n\n", 100_000-1000*s.index, codecs, audio, s.list())
		}
	}
	return b.Bytes()
}

func yes(b bool) string {
	if b {
		return "YES"
	}
	return "NO"
}

// text is the stream's playlist of its first n segments.
func (f *ChunkFeed) text(s *stream, n int, end bool) []byte {
	listed := s.segments[max(0, n-f.opts.Listed):n]
	target := 1
	for _, c := range listed {
		target = max(target, int(math.Round(c.last.Seconds())))
	}
	var b bytes.Buffer
	first := 1
	if len(listed) > 0 {
		first = listed[0].number
	}
	fmt.Fprintf(&b, "#EXTM3U\n#EXT-X-VERSION:6\n#EXT-X-TARGETDURATION:%d\n#EXT-X-MEDIA-SEQUENCE:%d\n#EXT-X-MAP:URI=\"init-stream%d.m4s\"\n", target, first, s.index)
	for _, c := range listed {
		at := f.began.Add(c.at).UTC().Truncate(time.Second) // FFmpeg's dates here have whole seconds
		fmt.Fprintf(&b, "#EXTINF:%.6f,\n#EXT-X-PROGRAM-DATE-TIME:%s\n%s\n", c.last.Seconds(), at.Format("2006-01-02T15:04:05.000+0000"), s.media(c.number))
	}
	if end {
		b.WriteString("#EXT-X-ENDLIST\n")
	}
	return b.Bytes()
}
