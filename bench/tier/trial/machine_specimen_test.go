package trial

import (
	"bytes"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"maps"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"weir/bench"
	"weir/bench/tier"
	"weir/internal/protocol/api"
	"weir/internal/protocol/watermark"
	"weir/internal/storage/records"
	"weir/node/titles/watermarks"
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

	Block    api.Block              `json:",omitzero"`
	Playback api.SubscriberPlayback `json:",omitzero"` // of the recording, by ann
	Recovery recoveryNotes          `json:",omitzero"`
}

// recoveryNotes describe a recovery key, and what is encrypted to it. All but Public are paths in the specimen.
type recoveryNotes struct{ Public, Key, Backup, SnapshotCopy string }

const recordingDir = "/vod/bulletin/lo/"

func writeMachine(t *testing.T, weir, dir string) any {
	m, copies := newMachine(t, filepath.Join(t.TempDir(), "state")), t.TempDir()
	m.configure(fmt.Sprintf("origin: {backups: {dir: %q, same_disk: true}}", copies))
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
	m.run(weir, "blocks", "add", "192.0.2.0/24", "--for=30d")
	notes.Block = admin.blocks()[0]
	m.until("ann's playback", func() bool { return len(admin.playbacks()) > 0 && !admin.lastPlayback().IsZero() })
	notes.Playback = admin.playbacks()[0]

	m.run(weir, "backup", filepath.Join(dir, "backup"), "--state", m.state)
	notes.Recovery = m.writeEncrypted(weir, dir, copies)
	m.end(syscall.SIGTERM)
	copyFiles(t, filepath.Join(dir, "state"), m.state)
	return notes
}

// writeEncrypted confirms a recovery key, and puts it into dir with a backup and the copy of a snapshot.
func (m *machine) writeEncrypted(weir, dir, copies string) recoveryNotes {
	admin := m.asAdmin()
	notes := recoveryNotes{Key: "recovery.key", Backup: "encrypted"}
	key := filepath.Join(dir, notes.Key)
	m.must(os.WriteFile(key, []byte(m.run(weir, "snapshots", "key", "show")+"\n"), 0o600))
	m.run(weir, "snapshots", "key", "confirm", key)
	var list api.Snapshots
	m.must(json.Unmarshal(admin.expect("GET /snapshots", "", `{"recovery": {"encrypt": true}}`), &list))
	notes.Public = list.Recovery.Public
	m.run(weir, "backup", filepath.Join(dir, notes.Backup), "--state", m.state)

	var snapshot api.Snapshot
	m.must(json.Unmarshal(admin.expect("POST /snapshots", `{}`, `{}`), &snapshot))
	notes.SnapshotCopy = snapshot.ID + "." + list.Recovery.ID + ".zip.age"
	var found []string
	m.until("the copy of the snapshot", func() bool {
		found, _ = filepath.Glob(filepath.Join(copies, "*", notes.SnapshotCopy))
		return len(found) > 0
	})
	m.must(os.Link(found[0], filepath.Join(dir, notes.SnapshotCopy)))
	return notes
}

// openMachine opens the state directory, and restores each backup on a new machine. Outside make test an edge then
// joins the first of them.
func openMachine(t *testing.T, s specimen) {
	var notes machineNotes
	s.readNotes(&notes)
	check := func(m *machine) {
		notes.demandRecords(m.asAdmin())
		notes.demand(m)
		m.must(m.push(notes.StreamKey, 1))
		if m.push("x"+notes.StreamKey, 1) == nil {
			t.Error("a wrong stream key is accepted")
		}
	}
	first := newMachine(t, filepath.Join(s.dir, "state"))
	first.start()
	first.ready()
	notes.demandPlayback(first.asAdmin()) // before ann plays again; backups have no playbacks
	check(first)
	for _, backup := range notes.Backups {
		check(restoreMachine(t, filepath.Join(s.dir, backup)))
	}
	if r := notes.Recovery; r.Key != "" {
		first.asAdmin().expect("GET /snapshots", "", fmt.Sprintf(`{"recovery": {"public": %q}}`, r.Public))
		key, backup := "--key="+filepath.Join(s.dir, r.Key), filepath.Join(s.dir, r.Backup)
		check(restoreMachine(t, backup, key))
		said, err := exec.Command(binary, "restore", backup, "--state", filepath.Join(t.TempDir(), "keyless")).CombinedOutput()
		if err == nil || !strings.Contains(string(said), "--key") {
			t.Errorf("a restore without the recovery key says %s (%v)", said, err)
		}

		m := restoreMachine(t, filepath.Join(s.dir, r.SnapshotCopy), key) // it has no media
		notes.demandRecords(m.asAdmin())
		m.asViewer(notes.Subscriber).await("GET /profiles", `{"profiles": [{"name": "ann"}]}`)
		m.asAdmin().expect("GET /packages/basic", "", `{"channels": ["pay"], "videos": ["bulletin"]}`)
		m.must(m.push(notes.StreamKey, 1))
	}
	if tier.Short(t) {
		return
	}
	edge := newMachine(t, filepath.Join(t.TempDir(), "edge"))
	edge.join(binary, first)
	edge.ready()
	notes.demand(edge)
}

// restoreMachine runs weir restore with some arguments on a new machine, and starts that.
func restoreMachine(t *testing.T, args ...string) *machine {
	t.Helper()
	m := newMachine(t, filepath.Join(t.TempDir(), "restored"))
	m.run(binary, append([]string{"restore", "--state", m.state}, args...)...)
	m.start()
	m.ready()
	return m
}

// demandRecords fails unless the machine has the time of ann's last playback, and the block for as long as that lasts.
func (notes machineNotes) demandRecords(admin apiClient) {
	admin.Helper()
	if at := notes.Playback.At; !at.IsZero() {
		admin.until("ann's last playback", func() bool { return admin.lastPlayback().Sub(at).Abs() < 10*time.Minute })
	}
	if want := notes.Block; time.Until(want.Until) > time.Hour {
		isWanted := func(b api.Block) bool {
			return b.Kind == want.Kind && b.Value == want.Value && b.Until.Equal(want.Until)
		}
		admin.until("the block", func() bool { return slices.ContainsFunc(admin.blocks(), isWanted) })
	}
}

// demandPlayback fails unless the machine has ann's playback, for as long as weir shows that.
func (notes machineNotes) demandPlayback(admin apiClient) {
	admin.Helper()
	want := notes.Playback
	if time.Since(want.At) > activityShown {
		return
	}
	admin.until("ann's playback with its network", func() bool {
		return slices.ContainsFunc(admin.playbacks(), func(p api.SubscriberPlayback) bool {
			return p.At.Equal(want.At) && p.Name == "bulletin" && p.Network != "" && p.Network == want.Network
		})
	})
}

func (c apiClient) lastPlayback() time.Time {
	var ann api.Subscriber
	c.must(json.Unmarshal(c.expect("GET /subscribers/ann", "", `{}`), &ann))
	return ann.LastPlayback
}

func (c apiClient) blocks() []api.Block {
	var list api.Blocks
	c.must(json.Unmarshal(c.expect("GET /blocks", "", `{}`), &list))
	return list.Blocks
}

func (c apiClient) playbacks() []api.SubscriberPlayback {
	var activity api.SubscriberActivity
	c.must(json.Unmarshal(c.expect("GET /subscribers/ann/activity", "", `{}`), &activity))
	return activity.Playbacks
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

	Marked *stock `json:",omitzero"` // a span of a watermarked channel, as each of several subscribers gets it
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
	notes.Marked = m.writeMarked(weir, m.pathOf(ann.Link))
	m.end(syscall.SIGTERM)
	copyFiles(t, dir, m.state)
	return notes
}

// writeMarked airs a watermarked channel. Each segment tells one bit of a viewer's code, so it takes many viewers to
// tell the key from another.
func (m *machine) writeMarked(weir, link string) *stock {
	m.run(weir, "channel", "add", "marked", "--input=test", "--ladder=240p: 100kbit/s", "--watermark", "--yes")
	span := strings.TrimPrefix(m.airedSpan(link+"/live/marked/"), link)
	m.run(weir, "channel", "stop", "marked")
	var dirs []string
	for i := range 16 {
		var viewer api.Subscriber
		m.must(json.Unmarshal(m.asAdmin().expect(fmt.Sprint("PUT /subscribers/viewer", i), `{}`, `{}`), &viewer))
		dirs = append(dirs, m.pathOf(viewer.Link)+span)
		m.awaitStatus(dirs[i]+"index.m3u8", http.StatusOK)
	}
	marked := m.stockOf(dirs, 2)
	if !slices.ContainsFunc(dirs, func(dir string) bool { return !maps.Equal(marked.Lists[dir], marked.Lists[dirs[0]]) }) {
		m.Fatal("all viewers get the same segments of the watermarked channel")
	}
	return marked
}

func openCatchUp(t *testing.T, s specimen) {
	var notes catchUpNotes
	s.readNotes(&notes)
	m := newMachine(t, s.dir)
	atEdge, _ := os.ReadFile(filepath.Join(m.state, "edge", "rights.json-watermark.key")) // only later specimens have it
	m.start()
	m.ready()
	m.until("the span with its key", func() bool { return maps.Equal(m.encrypted(notes.Dir), notes.Sums) })
	if notes.Marked == nil {
		return
	}
	m.demandVariants(notes.Marked)
	m.end(syscall.SIGTERM)
	keys := m.watermarkKeys()
	if oldest := keys[len(keys)-1]; !bytes.Equal(oldest.Codes[:], atEdge) || keys[0].Made.IsZero() {
		t.Errorf("of %d keys for watermarks, none has the codes of the earlier captures, or the one in use is that of 1.2", len(keys))
	}
}

// demandVariants fails unless each viewer comes to get one of the stored variants of each segment, whichever key picks it.
func (m *machine) demandVariants(marked *stock) {
	together := func(lists map[string]map[string]uint32) map[string]bool {
		all := map[string]bool{}
		for _, list := range lists {
			for name, sum := range list {
				all[fmt.Sprint(path.Base(name), sum)] = true
			}
		}
		return all
	}
	want := together(marked.Lists)
	m.until("the watermarked span", func() bool {
		now := map[string]map[string]uint32{}
		for dir, list := range marked.Lists {
			now[dir], _ = m.played(dir) // it lacks files then
			if len(now[dir]) != len(list) {
				return false
			}
		}
		for file := range together(now) {
			if !want[file] {
				return false
			}
		}
		return true
	})
}

// watermarkKeys returns those in the machine's records, the newest first.
func (m *machine) watermarkKeys() []watermark.Key {
	db, err := records.Open(records.Options{})
	m.must(err)
	defer db.Close()
	m.must(db.Merge(m.Context(), false, m.records()...))
	all, err := watermarks.New(watermarks.Options{Records: db}).All(m.Context())
	m.must(err)
	return all
}

// records returns all that the machine has.
func (m *machine) records() []records.Record {
	file := filepath.Join(m.state, "origin", "records.db")
	if _, err := os.Stat(file + records.ReplicaSuffix); err == nil {
		file += records.ReplicaSuffix
	}
	all, err := records.ReadExport(m.Context(), file)
	m.must(err)
	return all.Records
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
