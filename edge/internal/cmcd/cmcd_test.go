package cmcd

import (
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/cespare/xxhash/v2"

	"weir/internal/transport/web"
)

// forms returns a dictionary as a query, as a header field and as an event record.
func forms(text string) []Data {
	header := web.NewHeader("Accept", "*/*", "cmcd-status", text)
	return []Data{OfRequest("a=b&CMCD="+url.QueryEscape(text)+"&c", new(web.Header)), OfRequest("", &header), OfEvent(text)}
}

// public returns r without what only the parser uses.
func public(r Report) Report {
	r.object, r.videoBitrate = 0, 0
	return r
}

var cases = map[string]Report{
	`bl=2100,br=3200,bs,d=4004,ot=v,sid="a-1",su`:                    {Session: xxhash.Sum64String("a-1"), Starved: true, Video: true, Bitrate: 3_200_000},
	`br=(128;a 5000;v),bsd=(300;a 450;v),ltc=2100,msd=840,sta=p,v=2`: {Version: 2, Bitrate: 5e6, Stalled: 450 * time.Millisecond, Latency: 2100 * time.Millisecond, FirstFrame: 840 * time.Millisecond, State: 'p'},
	`e=e,ec=("bufferStalled, \"x\"" "b"),ts=1700000000123,v=2`:       {Version: 2, Event: Failure, Error: `bufferStalled, "x"`, Time: 1700000000123 * time.Millisecond},
	`sn=7,sta=k`:  {Sequence: 7, State: Seeking},
	`br=128,ot=a`: {}, // of the audio
	`bs=?0,bg, br=800.4 ,com.example-myKey=1`:           {Background: true, Bitrate: 800_000},
	`cid="x,bs,sid=\"no\"",sid="a b\\c"`:                {Session: xxhash.Sum64String(`a b\c`)},
	`com.example-sid="no"`:                              {},
	`bs,msd=10,v=9`:                                     {Version: 9},
	`msd=600001,ltc=-5,br="1",bsd=(1e9),sta=rr`:         {},
	`msd=99999999999999999999999,ec=("` + "\x1b" + `")`: {},
	`sid="` + strings.Repeat("x", 65) + `"`:             {},
	`sid="open,bs`:                                      {},
}

func TestReportsAreReadInEveryForm(t *testing.T) {
	for text, want := range cases {
		for i, d := range forms(text) {
			session, _ := d.Skim()
			if got := public(d.Read()); got != want || session != want.Session || !d.Present() {
				t.Errorf("%s, form %d: %+v, session %d; want %+v", text, i, got, session, want)
			}
		}
	}
}

func TestHeaderFieldsGoBeforeTheQuery(t *testing.T) {
	header := web.NewHeader("CMCD-Object", "br=(900;v)", "CMCD-Session", `sid="h",v=2`)
	d := OfRequest("CMCD=bs", &header)
	session, _ := d.Skim()
	if r := d.Read(); r.Starved || r.Bitrate != 900_000 || session != xxhash.Sum64String("h") {
		t.Errorf("%+v", r)
	}
	if d := OfRequest("xCMCD=bs&cmcd=bs", new(web.Header)); d.Present() {
		t.Error("another parameter was taken for CMCD")
	}
}

// A request that tells nothing new is not read, or every hit would pay for it.
func TestAnOrdinaryReportIsNotEventful(t *testing.T) {
	for i, d := range forms(`bl=(2000),br=(3000;v),cid="news",d=4000,ot=v,sf=h,sid="6e2fb550-c457-11e9-bbec-0800200c9a66",st=l,sta=p,v=2`) {
		if _, eventful := d.Skim(); eventful {
			t.Errorf("form %d", i)
		}
	}
}

// For any input, values stay in their bounds, all forms mean the same, and Skim finds every start, stall and error.
func FuzzRead(f *testing.F) {
	for text := range cases {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		raw := OfRequest("CMCD="+text, new(web.Header))
		raw.Read()
		raw.Skim()
		if len(text) > MaxLength/3 {
			return
		}
		all := forms(text)
		want := all[2].Read()
		if min(want.FirstFrame, want.Stalled, want.Latency, want.Time) < 0 || max(want.FirstFrame, want.Stalled) > MaxWait ||
			want.Latency > maxLatency || want.Bitrate < 0 || want.Bitrate > 1000*maxBitrate || len(want.Error) > maxCode {
			t.Errorf("%+v", want)
		}
		told := want.FirstFrame > 0 || want.Starved || want.Stalled > 0 || want.Error != "" || want.State != 0 && want.State != Playing
		for i, d := range all {
			_, eventful := d.Skim()
			if got := d.Read(); got != want || told && !eventful {
				t.Errorf("form %d: %+v, eventful %v; want %+v", i, got, eventful, want)
			}
		}
	})
}
