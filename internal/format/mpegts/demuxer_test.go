package mpegts

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/asticode/go-astits"

	"weir/internal/format/cmaf"
)

// A record is a Sink that keeps what it gets.
type record struct {
	streams [][]Stream
	units   []Unit
}

func (r *record) Streams(list []Stream) { r.streams = append(r.streams, list) }

func (r *record) Unit(u *Unit) {
	r.units = append(r.units, *u)
	r.units[len(r.units)-1].Data = slices.Clone(u.Data)
}

// broadcast returns the packets of a programme, by astits: for each frame of 40 ms the tables, 1000 bytes of video with
// the clock, and 300 bytes of audio. That is 10 packets.
func broadcast(t *testing.T, frames int, more ...astits.PMTElementaryStream) [][]byte {
	t.Helper()
	var out bytes.Buffer
	m := astits.NewMuxer(context.Background(), &out, astits.MuxerOptTablesRetransmitPeriod(1))
	for _, es := range append([]astits.PMTElementaryStream{{ElementaryPID: 100, StreamType: astits.StreamTypeH264Video}, {ElementaryPID: 101, StreamType: astits.StreamTypeADTS}}, more...) {
		if err := m.AddElementaryStream(es); err != nil {
			t.Fatal(err)
		}
	}
	m.SetPCRPID(100)
	var packets [][]byte
	for i := range frames {
		at := &astits.ClockReference{Base: int64(3600 * i)}
		for pid, size := range []int{1000, 300} {
			d := &astits.MuxerData{PID: uint16(100 + pid), PES: &astits.PESData{Data: bytes.Repeat([]byte{byte(i)}, size),
				Header: &astits.PESHeader{OptionalHeader: &astits.PESOptionalHeader{MarkerBits: 2, PTSDTSIndicator: astits.PTSDTSIndicatorOnlyPTS, PTS: at}}}}
			if pid == 0 {
				d.AdaptationField = &astits.PacketAdaptationField{HasPCR: true, PCR: at}
			}
			if _, err := m.WriteData(d); err != nil {
				t.Fatal(err)
			}
		}
		all := slices.Collect(slices.Chunk(slices.Clone(out.Bytes()), packetSize))
		packets = append(packets, all...)
		out.Reset()
	}
	return packets
}

func pidOf(p []byte) int { return int(p[1]&31)<<8 | int(p[2]) }

func demux(o DemuxerOptions, size int, packets ...[]byte) (*record, *Demuxer) {
	r := &record{}
	d := NewDemuxer(r, o)
	for p := range slices.Chunk(slices.Concat(packets...), size) {
		d.Write(p, time.Now())
	}
	d.Flush()
	return r, d
}

// Units are the same however the network cuts the stream, behind garbage, and in packets of discs and of receivers.
func TestUnitsAreFoundInAnyFraming(t *testing.T) {
	packets := broadcast(t, 5)
	for _, between := range []int{0, 4, 16} {
		stream := append([]byte("Garbage, GG"), bytes.Join(append(packets, nil), make([]byte, between))...)
		for _, size := range []int{1, 187, 1316, 1472, 1 << 20} {
			r, d := demux(DemuxerOptions{}, size, stream)
			whole := func(u Unit) bool {
				return !u.Lost && bytes.Equal(u.Data, bytes.Repeat([]byte{byte(u.PTS / 3600)}, map[uint16]int{100: 1000, 101: 300}[u.PID]))
			}
			if n := len(r.units); n != 10 || len(slices.DeleteFunc(r.units, whole)) > 0 || d.Problem() != nil || !Detect(stream) {
				t.Errorf("%d bytes between packets, %d at a time: %d units, %v", between, size, n, d.Problem())
			}
		}
	}
}

// An encoder that computes the CRC of its programme map wrongly is played from the second map on.
func TestAMapThatRepeatsNeedsNoCRC(t *testing.T) {
	packets := broadcast(t, 5)
	for _, p := range packets {
		if pidOf(p) == 0x1000 {
			p[7+int(p[7])]++ // the section's last byte
		}
	}
	var h Health
	if r, d := demux(DemuxerOptions{Health: &h}, 1316, packets...); len(r.units) != 9 || d.Problem() != nil || h.Report().TableErrors != 10 {
		t.Errorf("%d units, %v, %+v", len(r.units), d.Problem(), h.Report())
	}
}

// An operator sees what is wrong with a feed in the counters that a broadcast analyser has, and in no others.
func TestEachFaultIsCounted(t *testing.T) {
	without := func(pid, from, to int) func([][]byte) [][]byte { // in frames; the counters go on
		return func(all [][]byte) (out [][]byte) {
			frame, counter := -1, byte(0)
			for _, p := range all {
				if pidOf(p) == 100 && p[1]&0x40 != 0 {
					frame++
				}
				if pidOf(p) == pid {
					if frame >= from && frame < to {
						continue
					}
					p[3], counter = p[3]&0xf0|counter&15, counter+1
				}
				out = append(out, p)
			}
			return out
		}
	}
	video := func(all [][]byte) int { // the second packet of a frame
		return 100 + slices.IndexFunc(all[100:], func(p []byte) bool { return pidOf(p) == 100 && p[1]&0x40 != 0 }) + 1
	}
	for name, x := range map[string]struct {
		damage func([][]byte) [][]byte
		want   Report
	}{
		"none":                 {func(all [][]byte) [][]byte { return all }, Report{}},
		"a duplicate":          {func(all [][]byte) [][]byte { return slices.Insert(all, video(all), all[video(all)]) }, Report{}},
		"two lost packets":     {func(all [][]byte) [][]byte { return slices.Delete(all, video(all), video(all)+2) }, Report{ContinuityErrors: 1, LostPackets: 2}},
		"half a packet":        {func(all [][]byte) [][]byte { all[video(all)] = all[video(all)][:90]; return all }, Report{SyncLosses: 1, ContinuityErrors: 1, LostPackets: 1}},
		"a demodulator's mark": {func(all [][]byte) [][]byte { all[video(all)][1] |= 0x80; return all }, Report{TransportErrors: 1, ContinuityErrors: 1, LostPackets: 1}},
		"a scrambled packet":   {func(all [][]byte) [][]byte { all[video(all)][3] |= 0x80; return all }, Report{Scrambled: 1}},
		"a damaged PMT":        {func(all [][]byte) [][]byte { all[video(all)-2][18]++; return all }, Report{TableErrors: 1}},
		"no PAT for 1.2 s":     {without(0, 10, 40), Report{MissingPAT: 2}},
		"no PMT for 0.8 s":     {without(0x1000, 10, 30), Report{MissingPMT: 1}},
		"no audio for 6 s":     {without(101, 10, 160), Report{MissingPID: 1}},
	} {
		var h Health
		r, _ := demux(DemuxerOptions{Health: &h, Broadcast: true}, 1<<20, x.damage(broadcast(t, 200))...)
		got := h.Report()
		got.Packets = 0
		if got != x.want || len(r.streams) != 1 {
			t.Errorf("%s: %+v, and %d maps", name, got, len(r.streams))
		}
		for _, u := range r.units {
			if len(bytes.Trim(u.Data, string(u.Data[:1]))) > 0 && u.Data[0] < 0x80 {
				t.Errorf("%s: a unit has the bytes of another", name)
			}
		}
		if lost := slices.ContainsFunc(r.units, func(u Unit) bool { return u.Lost }); lost != (x.want.LostPackets+x.want.Scrambled > 0) {
			t.Errorf("%s: a unit says that packets were lost: %v", name, lost)
		}
	}
}

// Every tenth frame arrives 7 ms late. Bit rate and jitter are those of the last seconds, and nothing once the feed stops.
func TestBitRateAndJitterAreMeasured(t *testing.T) {
	packets := broadcast(t, 300)
	synctest.Test(t, func(t *testing.T) {
		var h Health
		d, began, each := NewDemuxer(Discard, DemuxerOptions{Health: &h, Broadcast: true}), time.Now(), len(packets)/300
		for i := range 300 {
			time.Sleep(time.Until(began.Add(time.Duration(40*i+7*(i%10/9)) * time.Millisecond)))
			d.Write(slices.Concat(packets[each*i:each*(i+1)]...), time.Now())
		}
		if r := h.Report(); r.BitRate != int64(25*each*packetSize*8) || r.PCRJitter != 7*time.Millisecond {
			t.Errorf("%+v", r)
		}
		time.Sleep(20 * time.Second)
		if h.Report().BitRate != 0 {
			t.Errorf("%+v", h.Report())
		}
	})
}

// An operator reads why a source that sends something brings nothing.
func TestProblemsAreNamed(t *testing.T) {
	only := func(keep func(pid int) bool) [][]byte {
		return slices.DeleteFunc(broadcast(t, 9), func(p []byte) bool { return !keep(pidOf(p)) })
	}
	scrambled := broadcast(t, 9)
	for _, p := range scrambled {
		if pidOf(p) == 100 {
			p[3] |= 0xc0
		}
	}
	for want, x := range map[string]struct {
		program int
		packets [][]byte
	}{
		"sends no MPEG-TS":            {0, [][]byte{bytes.Repeat([]byte("Garbage"), 500)}},
		"the source sends no MPEG-TS": {0, [][]byte{bytes.Repeat([]byte("G"+strings.Repeat("x", 187)), 3), make([]byte, 500)}},
		"association table (PAT)":     {0, only(func(pid int) bool { return pid != 0 })},
		"map (PMT) does not come":     {0, only(func(pid int) bool { return pid != 0x1000 })},
		"programme 1 is scrambled":    {0, scrambled},
		"multiplex, which has [1] (p": {7, broadcast(t, 9)},
	} {
		if _, d := demux(DemuxerOptions{Program: x.program}, 1316, x.packets...); !strings.Contains(fmt.Sprint(d.Problem()), want) {
			t.Errorf("%v, want %q", d.Problem(), want)
		}
	}
}

// An operator reads what a stream is that viewers do not get.
func TestUnknownStreamsAreNamed(t *testing.T) {
	ac4 := []*astits.Descriptor{{Tag: astits.DescriptorTagRegistration, Length: 4, Registration: &astits.DescriptorRegistration{FormatIdentifier: 0x41432d34}}}
	_, d := demux(DemuxerOptions{}, packetSize, broadcast(t, 10,
		astits.PMTElementaryStream{ElementaryPID: 700, StreamType: astits.StreamTypePrivateData, ElementaryStreamDescriptors: ac4},
		astits.PMTElementaryStream{ElementaryPID: 701, StreamType: astits.StreamTypeMetadata})...)
	want := []Unread{{700, "audio", "weir cannot decode AC-4"}, {701, "data", "weir does not pass on timed metadata, such as ID3"}}
	if got := d.Unread(); !slices.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
}

// Broadcasters say in five ways what an audio track is for.
func TestRolesAreRead(t *testing.T) {
	language := func(code string, kind byte) *astits.Descriptor {
		return &astits.Descriptor{Tag: astits.DescriptorTagISO639LanguageAndAudioType, Length: 4, ISO639LanguageAndAudioType: &astits.DescriptorISO639LanguageAndAudioType{Language: []byte(code), Type: kind}}
	}
	ac3 := func(component byte) *astits.Descriptor {
		return &astits.Descriptor{Tag: astits.DescriptorTagAC3, Length: 2, AC3: &astits.DescriptorAC3{HasComponentType: true, ComponentType: component}}
	}
	supplement := &astits.Descriptor{Tag: astits.DescriptorTagExtension, Length: 2, Extension: &astits.DescriptorExtension{Tag: astits.DescriptorTagExtensionSupplementaryAudio,
		SupplementaryAudio: &astits.DescriptorExtensionSupplementaryAudio{EditorialClassification: 1}}}
	for _, x := range []struct {
		kind        astits.StreamType
		descriptors []*astits.Descriptor
		want        Stream
	}{
		{3, []*astits.Descriptor{language("ITA", 0)}, Stream{Coding: MPEGAudio, Language: "ita"}},
		{3, []*astits.Descriptor{language("eng", 3)}, Stream{Coding: MPEGAudio, Language: "eng", Role: cmaf.Description}},
		{0x11, []*astits.Descriptor{language("eng", 2)}, Stream{Coding: LATM, Language: "eng", Role: cmaf.Dialogue}},
		{3, []*astits.Descriptor{language("deu", 0), supplement}, Stream{Coding: MPEGAudio, Language: "deu", Role: cmaf.Description}},
		{6, []*astits.Descriptor{ac3(0x42), language("qad", 0)}, Stream{Coding: AC3, Language: "qad", Role: cmaf.Description}},
		{6, []*astits.Descriptor{ac3(0x6a), language("\"\n<", 0)}, Stream{Coding: AC3, Role: cmaf.Commentary}},
		{0x81, []*astits.Descriptor{{Tag: 0x81, Length: 3, UserDefined: []byte{8, 0, 2 << 5}}}, Stream{Coding: AC3, Role: cmaf.Description}},
	} {
		r, _ := demux(DemuxerOptions{}, 1316, broadcast(t, 1, astits.PMTElementaryStream{ElementaryPID: 102, StreamType: x.kind, ElementaryStreamDescriptors: x.descriptors})...)
		x.want.PID = 102
		if len(r.streams) != 1 || fmt.Sprint(r.streams[0][2:]) != fmt.Sprint([]Stream{x.want}) {
			t.Errorf("%+v, want %+v", r.streams, x.want)
		}
	}
}

// A message of SCTE 35 arrives whole, also over two packets, and where FFmpeg has wrapped it in a PES packet.
func TestSectionsOfSCTE35ArePassedOn(t *testing.T) {
	section := append([]byte{spliceInfo, 0x30, 200}, bytes.Repeat([]byte{7}, 200)...)
	wrapped := appendSection(nil, 102, append([]byte{0, 1, 0xbd, 0, 3 + 203, 0x80, 0, 0}, section...)) // its pointer_field is the first byte
	for kind, packets := range map[astits.StreamType][]byte{astits.StreamTypeSCTE35: appendSection(nil, 102, section), astits.StreamTypePrivateData: wrapped} {
		r, _ := demux(DemuxerOptions{}, 1316, append(broadcast(t, 1, astits.PMTElementaryStream{ElementaryPID: 102, StreamType: kind}), packets)...)
		if !slices.ContainsFunc(r.units, func(u Unit) bool { return u.PID == 102 && bytes.Equal(u.Data, section) }) {
			t.Errorf("stream type %#x: %d units", kind, len(r.units))
		}
	}
}

// An encoder never advances its continuity counters. Viewers lose its first frame, and no other.
func TestCountersThatNeverAdvanceAreIgnored(t *testing.T) {
	packets := broadcast(t, 20)
	for _, p := range packets {
		p[3] &= 0xf0
	}
	r, _ := demux(DemuxerOptions{}, 1316, packets...)
	if whole := slices.DeleteFunc(r.units, func(u Unit) bool { return len(u.Data) != 1000 }); len(whole) < 19 {
		t.Errorf("%d whole frames of 20", len(whole))
	}
}

// An inserter that never advances its counter sends two messages, which both end in stuffing. The second ends the break.
func TestOnlyTheSamePayloadIsADuplicate(t *testing.T) {
	stuffing := bytes.Repeat([]byte{0xff}, 180)
	for second, want := range map[string]bool{"out ": false, "in  ": true} {
		var h Health
		d := NewDemuxer(Discard, DemuxerOptions{Health: &h})
		l := &lane{Stream: Stream{Coding: SCTE35}, counter: -1}
		d.continues(l, 0, append([]byte("out "), stuffing...), false)
		if got := d.continues(l, 0, append([]byte(second), stuffing...), false); got != want || h.Report().LostPackets > 0 {
			t.Errorf("%q is read: %v, with %+v", second, got, h.Report())
		}
	}
}
