package playlist

import (
	"encoding/base64"
	"reflect"
	"strings"
	"testing"
	"time"

	"weir/internal/format/m3u8/syntax"
)

// message is an SCTE 35 message of this command and these descriptors, without its sum.
func message(command byte, body string, descriptors string) string {
	p := []byte{0xfc, 0x30, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xf0 | byte(len(body)>>8), byte(len(body)), command}
	p = append(append(p, body...), 0, byte(len(descriptors)))
	p = append(append(p, descriptors...), 0, 0, 0, 0)
	return base64.StdEncoding.EncodeToString(p)
}

// insert is a splice_insert of half a minute, or the return.
func insert(out bool) string {
	if out {
		return message(5, "\x00\x00\x00\x01\x7f\xef\xfe\x00\x00\x00\x00\x7e\x00\x29\x32\xe0\x00\x01\x00\x00", "")
	}
	return message(5, "\x00\x00\x00\x01\x7f\x5f\x00\x01\x00\x00", "")
}

// signal is a time_signal with a segmentation_descriptor of that type, which lasts 20 s.
func signal(id byte) string {
	return message(6, "\xfe\x00\x00\x00\x00", "\x01\x04CUEI"+"\x02\x14CUEI\x00\x00\x00\x01\x7f\xff\x00\x00\x1b\x77\x40\x00\x00"+string([]byte{id})+"\x00\x00")
}

// What encoders write of a break, each in its own way, is the same break.
func TestMarksOfEncodersAreUnderstood(t *testing.T) {
	hexOf := func(s string) string { return messageOf(s) }
	f := func(marks string, want ...Cue) {
		t.Helper()
		if got := ReadCues(strings.Split(marks, "\n")); !reflect.DeepEqual(got, want) {
			t.Errorf("%s\nis %+v, want %+v", marks, got, want)
		}
	}
	out := Cue{Kind: CueOut, Duration: 30 * time.Second}
	f("#EXT-X-CUE-OUT:30.000", out)
	f("#EXT-X-CUE-OUT:30", out)
	f("#EXT-X-CUE-OUT:30,SpliceType=VOD_DAI", out)
	f(`#EXT-X-CUE-OUT:"30"`, out)
	f("#EXT-X-CUE-OUT:DURATION=30", out)
	f(`#EXT-X-CUE-OUT:ID="7",DURATION="30.0"`, out)
	f("#EXT-X-CUE-OUT", Cue{Kind: CueOut})
	f("#EXT-X-CUE-OUT:-3", Cue{Kind: CueOut})
	f("#EXT-X-CUE-OUT:99999999", Cue{Kind: CueOut})
	f("#EXT-X-CUE-IN", Cue{Kind: CueIn})
	cont := Cue{Kind: CueCont, Duration: 30 * time.Second, Elapsed: 8308 * time.Millisecond}
	f("#EXT-X-CUE-OUT-CONT:8.308/30", cont)
	f("#EXT-X-CUE-OUT-CONT:8.308/30,SpliceType=VOD_DAI", cont)
	f("#EXT-X-CUE-OUT-CONT: 8.308/30", cont)
	f("#EXT-X-CUE-OUT-CONT:ElapsedTime=8.308,Duration=30", cont)
	cont.Splice = hexOf(insert(true))
	f("#EXT-X-CUE-OUT-CONT:ElapsedTime=8.308,Duration=30,SCTE35="+insert(true), cont)
	f("#EXT-X-CUE-OUT-CONT", Cue{Kind: CueCont})
	f(`#EXT-X-CUE:DURATION="30",ID="0",TYPE="SpliceOut",TIME="414.171"`, out)
	f(`#EXT-X-CUE:ID="0",TYPE="SpliceIn",TIME="444.171"`, Cue{Kind: CueIn})
	out.Splice = hexOf(insert(true))
	f("#EXT-OATCLS-SCTE35:"+insert(true)+"\n#EXT-X-ASSET:CAID=0x1\n#EXT-X-CUE-OUT:30", out)
	f("#EXT-OATCLS-SCTE35:"+insert(false)+"\n#EXT-X-CUE-IN\n#EXT-OATCLS-SCTE35:"+insert(true)+"\n#EXT-X-CUE-OUT:30", Cue{Kind: CueIn, Splice: hexOf(insert(false))}, out)
	f("#EXT-X-CUE-IN\n#EXT-X-SPLICE-LATE:0.4\n#EXT-OATCLS-SCTE35:"+signal(0x10)+"\n#EXT-X-SPLICE-LATE:1.5",
		Cue{Kind: CueIn, Late: 400 * time.Millisecond}, Cue{Splice: hexOf(signal(0x10)), Late: 1500 * time.Millisecond})
	// a message alone
	f("#EXT-X-SPLICEPOINT-SCTE35:"+insert(true), out)
	f(`#EXT-X-SCTE35:CUE="`+insert(true)+`"`, out)
	f(`#EXT-X-SCTE35:CUE="`+insert(true)+`",CUE-OUT=CONT`, Cue{Kind: CueCont, Splice: out.Splice})
	f("#EXT-X-SCTE35:"+strings.ToLower(hexOf(insert(true))), out)
	f("#EXT-X-SPLICEPOINT-SCTE35:"+insert(false), Cue{Kind: CueIn, Splice: hexOf(insert(false))})
	f("#EXT-OATCLS-SCTE35:"+signal(0x34), Cue{Kind: CueOut, Duration: 20 * time.Second, Splice: hexOf(signal(0x34))})
	f("#EXT-OATCLS-SCTE35:"+signal(0x35), Cue{Kind: CueIn, Splice: hexOf(signal(0x35))})
	f("#EXT-OATCLS-SCTE35:"+signal(0x10), Cue{Splice: hexOf(signal(0x10))}) // a programme begins
	for _, none := range []string{"#EXT-OATCLS-SCTE35:", "#EXT-X-SCTE35:x", "#EXT-X-SPLICEPOINT-SCTE35:AAAA", "#EXT-X-CUE:ID=\"1\"", "#EXTINF:1,", "x", ""} {
		if got := ReadCues([]string{none}); len(got) > 0 {
			t.Errorf("%s is %+v", none, got)
		}
	}
}

// What lies behind a message's descriptors is none.
func TestOnlyDescriptorsOfAMessageAreRead(t *testing.T) {
	raw, err := base64.StdEncoding.DecodeString(message(6, "\xfe\x00\x00\x00\x00", "\x02\x0fCUEI\x00\x00\x00\x01\x7f\xbf\x00\x00\x34\x00\x00"))
	if err != nil {
		t.Fatal(err)
	}
	for _, size := range []byte{17, 0} {
		raw[20] = size // descriptor_loop_length
		want := map[byte]CueKind{17: CueOut}[size]
		if got := ReadCues([]string{"#EXT-X-SCTE35:" + base64.StdEncoding.EncodeToString(raw)}); len(got) != 1 || got[0].Kind != want {
			t.Errorf("with %d bytes of descriptors: %+v", size, got)
		}
	}
}

// No text that stands in the place of a mark makes the parser panic.
func FuzzReadCues(f *testing.F) {
	for _, s := range []string{insert(true), insert(false), signal(0x34), message(5, "\x00\x00\x00\x01\x7f\xaf\x02\x01\xfe\x00\x00\x00\x00\x02\x7f", "")} {
		f.Add("EXT-X-SCTE35", `CUE="`+s+`"`)
		f.Add("EXT-X-SPLICEPOINT-SCTE35", s)
	}
	f.Add("EXT-X-CUE-OUT-CONT", "8/30")
	f.Add("EXT-X-CUE", `TYPE="SpliceOut",DURATION="3"`)
	f.Fuzz(func(t *testing.T, name, value string) {
		for _, c := range ReadCues([]string{markOf(name, value), "#EXT-X-CUE-IN"}) {
			if c.Duration < 0 || c.Duration > syntax.MaxSeconds*time.Second || c.Splice != "" && !isHexSequence(c.Splice) {
				t.Errorf("%+v", c)
			}
		}
		m := &Media{TargetDuration: 1, Segments: []Segment{{URI: "x", Marks: []string{markOf(name, value)}}}}
		text := m.Append(nil)
		again, err := ParseMedia(text)
		if err != nil || string(again.Append(nil)) != string(text) {
			t.Errorf("%v\n%s", err, text)
		}
	})
}
