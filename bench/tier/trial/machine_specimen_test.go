package trial

import (
	"encoding/json"
	"fmt"
	"hash/crc32"
	"maps"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"weir/bench"
	"weir/bench/tier"
	"weir/internal/protocol/api"
)

// machineNotes describe the state directory of a lone weir serve and its backups, by what the operator has handed out.
type machineNotes struct {
	StreamKey         string
	Subscriber        string // the path of ann's link
	Link, RevokedLink string // paths of playlists
	LinksExpire       time.Time
	Recording         map[string]uint32 // the checksums of an encrypted asset's segments and key
	XtreamIDs         map[string]int
	Backups           []string // directories
}

const recordingDir = "/vod/bulletin/lo/"

func writeMachine(t *testing.T, weir, dir string) any {
	m := newMachine(t, filepath.Join(t.TempDir(), "state"))
	m.startAs(weir)
	m.ready()
	admin := m.asAdmin()
	var publisher api.Publisher
	m.must(json.Unmarshal(admin.expect("POST /publishers", `{"name": "studio", "channels": ["pay"]}`, `{}`), &publisher))
	m.run(weir, "encryption", "set", "aes-128", "--channel", "pay")
	m.must(m.push(publisher.Secret, 5))
	m.until("the recording", func() bool {
		_, err := admin.send("POST /vod", `{"asset": "bulletin", "channel": "pay"}`)
		return err == nil
	})
	admin.expect("PUT /packages/basic", `{"channels": ["pay"], "videos": ["bulletin"]}`, `{}`)
	var ann api.Subscriber
	m.must(json.Unmarshal(admin.expect("PUT /subscribers/ann", `{"password": "correct-horse", "packages": ["basic"]}`, `{}`), &ann))

	m.run(weir, "secret", "replace", "links", "--yes") // the links then depend on the ledger of secrets
	link, revoked := admin.makeLink(), admin.makeLink()
	_, err := admin.send("DELETE /links/"+revoked.ID, "")
	m.must(err)
	notes := machineNotes{StreamKey: publisher.Secret, Subscriber: m.pathOf(ann.Link), Link: m.pathOf(link.URLs.HLS),
		RevokedLink: m.pathOf(revoked.URLs.HLS), LinksExpire: link.Expires, Backups: []string{"backup"}}
	m.until("the encrypted recording and the app's list", func() bool {
		notes.Recording = m.encrypted(notes.Subscriber + recordingDir)
		notes.XtreamIDs = m.xtreamIDs()
		return len(notes.Recording) > 1 && len(notes.XtreamIDs) > 0
	})
	notes.demand(m)

	m.run(weir, "backup", filepath.Join(dir, "backup"), "--state", m.state)
	m.end(syscall.SIGTERM)
	copyFiles(t, filepath.Join(dir, "state"), m.state)
	return notes
}

// openMachine opens the state directory, and restores each backup on a new machine. Outside make test an edge then
// joins the first of them.
func openMachine(t *testing.T, s specimen) {
	var notes machineNotes
	s.readNotes(&notes)
	open := func(m *machine) {
		m.start()
		m.ready()
		notes.demand(m)
		m.must(m.push(notes.StreamKey, 1))
		if m.push("x"+notes.StreamKey, 1) == nil {
			t.Error("a wrong stream key is accepted")
		}
	}
	first := newMachine(t, filepath.Join(s.dir, "state"))
	open(first)
	for _, backup := range notes.Backups {
		m := newMachine(t, filepath.Join(t.TempDir(), "restored"))
		m.run(binary, "restore", filepath.Join(s.dir, backup), "--state", m.state)
		open(m)
	}
	if tier.Short(t) {
		return
	}
	edge := newMachine(t, filepath.Join(t.TempDir(), "edge"))
	edge.join(binary, first)
	edge.ready()
	notes.demand(edge)
}

// demand fails unless all that was handed out to viewers works as before.
func (notes machineNotes) demand(m *machine) {
	m.Helper()
	m.until("the recording with its key", func() bool { return maps.Equal(m.encrypted(notes.Subscriber+recordingDir), notes.Recording) })
	m.until("the IDs that apps know", func() bool { return maps.Equal(m.xtreamIDs(), notes.XtreamIDs) })
	if time.Now().After(notes.LinksExpire.Add(-time.Hour)) {
		return
	}
	m.awaitStatus(notes.Link, http.StatusOK)
	m.until("the revocation", func() bool { return strings.Contains(m.text(m.view+notes.RevokedLink), "revoked") })
}

// catchUpNotes describe a span of an encrypted channel.
type catchUpNotes struct {
	Dir  string            // of its playlist, below a subscriber's link
	Sums map[string]uint32 // of its segments and its key
}

func writeCatchUp(t *testing.T, weir, dir string) any {
	m := newMachine(t, filepath.Join(t.TempDir(), "state"))
	m.startAs(weir)
	m.ready()
	admin := m.asAdmin()
	var publisher api.Publisher
	m.must(json.Unmarshal(admin.expect("POST /publishers", `{"name": "studio", "channels": ["pay"]}`, `{}`), &publisher))
	m.run(weir, "encryption", "set", "aes-128", "--channel", "pay")
	var ann api.Subscriber
	m.must(json.Unmarshal(admin.expect("PUT /subscribers/ann", `{}`, `{}`), &ann))
	m.must(m.push(publisher.Secret, 5))
	notes := catchUpNotes{Dir: m.airedSpan(m.pathOf(ann.Link) + "/live/pay/")}
	m.until("the encrypted span", func() bool {
		notes.Sums = m.encrypted(notes.Dir)
		return len(notes.Sums) > 1
	})
	m.end(syscall.SIGTERM)
	copyFiles(t, dir, m.state)
	return notes
}

func openCatchUp(t *testing.T, s specimen) {
	var notes catchUpNotes
	s.readNotes(&notes)
	m := newMachine(t, s.dir)
	m.start()
	m.ready()
	m.until("the span with its key", func() bool { return maps.Equal(m.encrypted(notes.Dir), notes.Sums) })
}

func (m *machine) asAdmin() apiClient {
	token, err := os.ReadFile(filepath.Join(m.state, "keys", "admin.token"))
	m.must(err)
	return m.asOperator(strings.TrimSpace(string(token)))
}

// makeLink makes a link to the recording that lasts as long as a link can.
func (c apiClient) makeLink() (link api.Link) {
	c.Helper()
	c.must(json.Unmarshal(c.expect("POST /links", `{"video": "bulletin", "ttl": 315000000}`, `{}`), &link))
	return link
}

func (m *machine) pathOf(link string) string {
	u, err := url.Parse(link)
	m.must(err)
	return u.RequestURI()
}

// push pushes segments to the channel "pay".
func (m *machine) push(key string, segments int) error {
	f := m.feed(bench.FeedOptions{Channel: "pay", Key: key, Rungs: []bench.Rung{{Path: "lo", Source: "lo"}}})
	for range segments {
		if err := f.Step(m.Context()); err != nil {
			return err
		}
	}
	return nil
}

var keyURI = regexp.MustCompile(`#EXT-X-KEY:METHOD=AES-128.*URI="([^"]+)"`)

// encrypted returns the checksums of a playlist's segments and of its key, or nil unless all of them are served.
func (m *machine) encrypted(dir string) map[string]uint32 {
	m.Helper()
	list, err := url.Parse(m.view + dir + "index.m3u8")
	m.must(err)
	text := m.text(list.String())
	key := keyURI.FindStringSubmatch(text)
	if key == nil {
		return nil
	}
	uris := map[string]string{"key": key[1]}
	for line := range strings.Lines(text) {
		if line[0] != '#' {
			uris[fmt.Sprint("segment ", len(uris))] = strings.TrimSpace(line)
		}
	}
	sums := map[string]uint32{}
	for name, uri := range uris {
		target, err := list.Parse(uri)
		m.must(err)
		status, _, body, err := m.get(target.String())
		if status != http.StatusOK || err != nil {
			return nil
		}
		sums[name] = crc32.ChecksumIEEE(body)
	}
	return sums
}

// xtreamIDs returns the IDs of ann's videos by their titles, or nil if her password is refused.
func (m *machine) xtreamIDs() map[string]int {
	var videos []struct {
		Name string
		ID   int `json:"stream_id"`
	}
	text := m.text(m.view + "/player_api.php?action=get_vod_streams&username=ann&password=correct-horse")
	if json.Unmarshal([]byte(text), &videos) != nil {
		return nil
	}
	ids := map[string]int{}
	for _, video := range videos {
		ids[video.Name] = video.ID
	}
	return ids
}
