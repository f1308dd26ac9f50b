package node

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"weir/bench/fixture/commandauth"
	"weir/internal/protocol/api"
)

const adminToken = "0123456789abcdef"

// say makes one request to an API and reads its JSON into answer.
func say(t *testing.T, method, url, token, body string, answer any) int {
	t.Helper()
	req, err := http.NewRequest(method, url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	if token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	commandauth.Show(req)
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	text, err := io.ReadAll(resp.Body)
	if err != nil || resp.Body.Close() != nil {
		t.Fatal(err)
	}
	if kind := resp.Header.Get("Content-Type"); kind != "application/json" {
		t.Errorf("%s %s: %d, Content-Type %q: %s", method, url, resp.StatusCode, kind, text)
	}
	if answer != nil {
		d := json.NewDecoder(bytes.NewReader(text))
		d.DisallowUnknownFields()
		if err := d.Decode(answer); err != nil {
			t.Errorf("%s %s: %v in %s", method, url, err, text)
		}
	}
	return resp.StatusCode
}

// An operator ends a channel, opens it again and removes it, over the API of a whole node:
// what viewers and encoders get follows at once.
func TestChannelAPI(t *testing.T) {
	t.Parallel()
	c := originConfig()
	c.Admin.Token = adminToken
	n := startOrigin(t, c)
	a := n.Addrs()
	url, viewers, ingest := "http://"+a.Admin+api.ChannelsPath, "http://"+a.Viewers+"/live/news/", "http://"+a.Ingest+"/ingest/news/"
	var all api.Channels
	if code := say(t, "GET", url, "", "", &all); code != 200 || all.Channels == nil || len(all.Channels) != 0 {
		t.Error(code, all)
	}
	began := time.Now()
	pushClip(t, a.Ingest, "", "news")
	eventually(t, "the multivariant playlist", func() bool { code, _, _ := try("GET", viewers+"index.m3u8"); return code == 200 })
	if code := say(t, "GET", url, "", "", &all); code != 200 || len(all.Channels) != 1 || all.Channels[0].Name != "news" {
		t.Error(code, all)
	}
	var one api.Channel
	if code := say(t, "GET", url+"/news", "", "", &one); code != 200 || one.State != api.Live || one.TargetDuration.Duration() != 2*time.Second || len(one.Renditions) != 1 || one.Complete {
		t.Errorf("%d %+v", code, one)
	}
	if one.LowLatency || one.PartTarget != 0 || one.Renditions[0].Parts != 0 || one.Renditions[0].Latency > api.Seconds(time.Since(began)+time.Second) {
		t.Errorf("segments pushed whole: %+v", one)
	}
	playlist := func(end bool, status int) {
		t.Helper()
		code, text := ask(t, "GET", viewers+"main/index.m3u8")
		if code != status || strings.Contains(text, "#EXT-X-ENDLIST") != end {
			t.Errorf("%d %s", code, text)
		}
	}
	playlist(false, 200)
	if code := say(t, "POST", url+"/news/end", adminToken, "", &one); code != 200 || one.State != api.Ended || !one.Complete || one.StateSince.IsZero() {
		t.Errorf("%d %+v", code, one)
	}
	playlist(true, 200)
	if code := push(t, ingest+"4.m4s", "", []byte("x")); code != 409 {
		t.Error("an upload to what ended is", code)
	}
	if code := say(t, "POST", url+"/news/resume", adminToken, "", &one); code != 200 || one.State != api.Live {
		t.Errorf("%d %+v", code, one)
	}
	if code := push(t, ingest+"4.m4s", "", []byte("x")); code != 200 {
		t.Error("an upload to what was resumed is", code)
	}
	_, media := ask(t, "GET", viewers+"main/index.m3u8")
	lines := strings.Split(strings.TrimSpace(media), "\n")
	if code := say(t, "DELETE", url+"/news", adminToken, "", &one); code != 200 || one.State != api.Removed || !one.GoneAt.After(time.Now()) {
		t.Errorf("%d %+v", code, one)
	}
	playlist(false, 410)
	if code, _ := ask(t, "GET", viewers+lines[len(lines)-2]); code == 200 {
		t.Error("the last line but one is no segment's: ", lines)
	}
	if code, _ := ask(t, "GET", viewers+"main/"+lines[len(lines)-2]); code != 200 {
		t.Error("a segment that was listed is", code)
	}
	if code := push(t, ingest+"4.m4s", "", []byte("x")); code != 410 {
		t.Error("an upload to what was removed is", code)
	}
	var e api.Error
	if code := say(t, "POST", url+"/news/resume", adminToken, "", &e); code != 410 || e.Reason != "channel_removed" || !strings.Contains(e.Text, "news") {
		t.Errorf("%d %+v", code, e)
	}
	for _, words := range []string{"msg=\"operator API request\" method=POST path=/api/v1/channels/news/end", "status=410", `msg="channel removed"`} {
		if !strings.Contains(n.log.String(), words) {
			t.Errorf("the log lacks %s:\n%s", words, n.log)
		}
	}
}

// An operator marks an ad break, first roughly, then to the frame.
func TestDateRangeAPI(t *testing.T) {
	c := originConfig()
	c.Admin.Token = adminToken
	n := startOrigin(t, c)
	a := n.Addrs()
	pushClip(t, a.Ingest, "", "news")
	url := "http://" + a.Admin + api.ChannelsPath + "/news/dateranges"
	start := time.Now().Add(20 * time.Second).UTC().Truncate(time.Millisecond)
	var d api.DateRange
	body := `{"id":"break-7","class":"com.example.ad","start":"` + start.Format(time.RFC3339Nano) + `","planned_duration":30,
		"x":{"X-TEXT":"two words","X-NUMBER":1.5,"X-HEX":"0xFC30","X-AS-IT-IS":"\"0xFC30\""}}`
	if code := say(t, "POST", url, adminToken, body, &d); code != 201 || d.ID != "break-7" {
		t.Fatalf("%d %+v", code, d)
	}
	if code := say(t, "POST", url, adminToken, `{"id":"break-7","duration":29.96,"scte35_out":"0xFC30"}`, &d); code != 200 || d.Duration.Duration() != 29960*time.Millisecond || d.Class == "" {
		t.Errorf("%d %+v", code, d)
	}
	_, text := ask(t, "GET", "http://"+a.Viewers+"/live/news/main/index.m3u8")
	want := `#EXT-X-DATERANGE:ID="break-7",CLASS="com.example.ad",START-DATE="` + start.Format("2006-01-02T15:04:05.000Z") +
		`",DURATION=29.960,PLANNED-DURATION=30.000,X-AS-IT-IS="0xFC30",X-HEX=0xFC30,X-NUMBER=1.5,X-TEXT="two words",SCTE35-OUT=0xFC30` + "\n"
	if !strings.Contains(text, want) {
		t.Errorf("want %s in\n%s", want, text)
	}
	var all api.DateRanges
	if code := say(t, "GET", url, "", "", &all); code != 200 || len(all.DateRanges) != 1 {
		t.Fatalf("%d %+v", code, all)
	}
	// What the API tells it takes again: it adds nothing.
	again, err := json.Marshal(all.DateRanges[0])
	if err != nil {
		t.Fatal(err)
	}
	if code := say(t, "POST", url, adminToken, string(again), &d); code != 200 {
		t.Errorf("%d for %s", code, again)
	}
	f := func(status int, reason, words, body string) {
		t.Helper()
		var e api.Error
		if code := say(t, "POST", url, adminToken, body, &e); code != status || e.Reason != reason || !strings.Contains(e.Text, words) {
			t.Errorf("%.60s: %d %+v", body, code, e)
		}
	}
	f(409, "date_range_altered", "DURATION", `{"id":"break-7","duration":28}`)
	f(400, "bad_date_range", "START-DATE", `{"id":"break-8"}`)
	f(400, "bad_request", `"ID": unknown field; there are id, class`, `{"ID":"break-8"}`)
	f(400, "bad_request", "id: given twice", `{"id":"a","id":"b"}`)
	f(400, "bad_request", "class: must not be a JSON number", `{"id":"a","class":7}`)
	f(400, "bad_request", "X-A", `{"id":"a","x":{"X-A":[1]}}`)
	f(400, "bad_request", "seconds", `{"id":"a","duration":1e12}`)
	f(400, "bad_request", "must be a JSON object", `[]`)
	f(400, "bad_request", "must be a JSON object", ``)
	f(400, "bad_request", "incomplete", `{"id":"a"`)
	f(400, "bad_request", "after its JSON object", `{"id":"a"}{}`)
	f(400, "bad_request", "", `{"id":"a","start":"tomorrow"}`)
	f(413, "too_large", "65536", `{"id":"`+strings.Repeat("a", api.MaxBody)+`"}`)
}

// A channel whose input never came is removed like any other, and what could not be kept is refused.
func TestAChannelIsRemovedBeforeItPublishes(t *testing.T) {
	c := originConfig()
	c.Admin.Token, c.Encoder.FFmpeg = adminToken, "/nonexistent"
	url := "http://" + startOrigin(t, c).Addrs().Admin + api.ChannelsPath + "/news"
	if code := say(t, "PUT", url+"/encoder", adminToken, "input: test", nil); code != 400 {
		t.Error("YAML:", code)
	}
	if code := say(t, "PUT", url+"/encoder", adminToken, strings.Repeat(" ", api.MaxBody+1), nil); code != 413 {
		t.Errorf("a body that is too large: %d", code)
	}
	if code := say(t, "PUT", url+"/encoder", adminToken, `{"input": "test"}`, nil); code != 200 {
		t.Error(code)
	}
	eventually(t, "the channel", func() bool { code, _, _ := try("GET", url); return code == 200 })
	var one api.Channel
	if code := say(t, "DELETE", url, adminToken, "", &one); code != 200 || one.State != api.Removed {
		t.Error(code, one)
	}
	if code := say(t, "DELETE", url, adminToken, "", nil); code != 404 {
		t.Error("again:", code)
	}
}
