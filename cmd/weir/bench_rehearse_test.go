package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"weir/bench"
	"weir/bench/load/swarm"
	"weir/bench/tier"
	"weir/internal/protocol/api"
	"weir/internal/storage/records"
	"weir/node/config"
)

// A venue is weir serve with live channels, each in a package of its name, and with three customers.
type venue struct {
	*member
	admin     *api.Client
	customers string // as they were at the start
}

// headOfLastPlaybacks is the key of the row that has only dates and checksums. The shards after it have the subscribers.
const headOfLastPlaybacks = "last /"

// namesake belongs to no rehearsal, and has a name that a test subscriber could have. Origins refuse that without the note.
const namesake = "weir-rehearsal-1-0000002"

func newVenue(t *testing.T, edgeConfig string, channels ...string) *venue {
	tier.Long(t)
	file := filepath.Join(t.TempDir(), "weir.yaml")
	v := &venue{member: newMember(t)}
	v.must(os.WriteFile(file, []byte("edge: "+edgeConfig), 0o600))
	v.start("serve", "--config", file)
	t.Setenv(envState, v.state)
	admin, err := new(clientFlags).clientFor(config.KindOrigin)
	v.must(err)
	v.admin = admin
	for _, name := range channels {
		v.do("channel", "add", name, "--input", "test:160x90@10", "--set", "preset=ultrafast")
		_, err = admin.Package(t.Context(), http.MethodPut, name, api.PackageRequest{Channels: []string{name}})
		v.must(err)
	}
	v.set("ann", api.SubscriberRequest{Packages: &channels, Streams: new(1), Password: new("annspassword")})
	v.set("bob", api.SubscriberRequest{Packages: &[]string{}})
	v.set(namesake, api.SubscriberRequest{Packages: &[]string{}, Note: new("Test subscriber of weir bench viewers, but of no run")})
	for _, name := range channels {
		v.until("status live", func() string {
			c, err := admin.Channel(t.Context(), name)
			return fmt.Sprintf("status %s, %v", c.Status, err)
		})
	}
	v.customers = fmt.Sprint(v.subscribers())
	return v
}

// roomyEdge refuses nobody because the machine of a test is busy.
const roomyEdge = "{overload: {processor_percent: 0}}"

func (v *venue) set(name string, req api.SubscriberRequest) {
	v.Helper()
	_, err := v.admin.Subscriber(v.Context(), http.MethodPut, name, req)
	v.must(err)
}

func (v *venue) subscribers() []api.Subscriber {
	v.Helper()
	page, err := v.admin.Subscribers(v.Context(), url.Values{})
	v.must(err)
	return page.Subscribers
}

func (v *venue) hasOnlyItsCustomers() {
	v.Helper()
	if got := fmt.Sprint(v.subscribers()); got != v.customers {
		v.Fatalf("the subscribers are\n%s\nand were\n%s", got, v.customers)
	}
}

// rows returns how many a table of the origin has.
func (v *venue) rows(name string) (n int) {
	v.Helper()
	file, copied := filepath.Join(v.state, config.OriginDir, name), filepath.Join(v.TempDir(), name)
	thaw, err := records.FreezeTable(v.Context(), file)
	v.must(err)
	content, err := os.ReadFile(file)
	v.must(thaw())
	if errors.Is(err, fs.ErrNotExist) {
		return 0
	}
	v.must(errors.Join(err, os.WriteFile(copied, content, 0o600)))
	table := records.NewTableFile(copied)
	defer table.Close()
	for page, err := range records.Pages(v.Context(), table, true) {
		v.must(err)
		n += len(slices.DeleteFunc(page, func(row records.Row) bool { return row.Key == headOfLastPlaybacks }))
	}
	return n
}

// bench runs weir bench viewers, and returns its exit code and its report.
func (v *venue) bench(args string) (int, *swarm.Result) {
	v.Helper()
	code, out, errs := v.try(strings.Fields("bench viewers --json " + args)...)
	var r swarm.Result
	if err := json.Unmarshal([]byte(out), &r); err != nil {
		v.Fatalf("exit code %d, %v: %s%s", code, err, out, errs)
	}
	return code, &r
}

// startRehearsal starts a long one in a process of its own, and returns when its two viewers play.
func (v *venue) startRehearsal() (*exec.Cmd, *lines) {
	v.Helper()
	cmd, log := exec.CommandContext(v.Context(), os.Args[0], strings.Fields("bench viewers match --count 2 --ramp 0s --for 5m --zap 0s")...), new(lines)
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), asWeir+"=1"), log, log
	v.must(cmd.Start())
	v.until("2 of 2 play", log.String)
	return cmd, log
}

// One short command takes each step as both kinds of apps, and customers notice nothing of it afterwards.
func TestARehearsalTakesEachStepAndLeavesNothing(t *testing.T) {
	v := newVenue(t, roomyEdge, "match", "news")
	page := filepath.Join(t.TempDir(), "run.html")
	// Three viewers have IPTV apps, two have televisions, and three have browsers.
	code, r := v.bench("match --count 8 --ramp 1s --for 15s --iptv 40% --televisions 25% --zap 4s --html " + page)
	if r.Started != 8 || len(r.Failures)+len(r.GaveUp) > 0 || (code == exitOK) != r.Good() {
		t.Errorf("exit code %d:\n%s", code, r)
	}
	least := map[bench.Step]int64{bench.Page: 5, bench.Login: 6, bench.LoginByCode: 2, bench.Profile: 5, bench.Home: 5, bench.Lists: 6, bench.EPG: 4,
		bench.Details: 8, bench.Playback: 8, bench.Arrival: 8, bench.History: 5, bench.Zapping: 1}
	for step, n := range least {
		if got := r.Steps[step]; got == nil || got.Count < n || got.Took[0] <= 0 {
			t.Errorf("want %d times the step %s:\n%s", n, step, r)
		}
	}
	if html, err := os.ReadFile(page); err != nil || !strings.Contains(string(html), "login by code, 2 times") {
		t.Errorf("%v: %s", err, html)
	}
	v.hasOnlyItsCustomers()

	list := v.get("viewers", "/player_api.php?username=ann&password=annspassword&action=get_live_streams")
	id := regexp.MustCompile(`"stream_id":(\d+)`).FindStringSubmatch(list)[1]
	for _, file := range []string{id + ".ts", id + ".m3u8"} {
		_, r = v.bench("--count 1 --ramp 0s --for 3s http://" + v.address("viewers") + "/live/ann/annspassword/" + file)
		if r.Started != 1 || r.Seconds < 2 || len(r.Failures)+len(r.GaveUp) > 0 {
			t.Errorf("the Xtream URL of %s:\n%s", file, r)
		}
	}
}

// However a rehearsal ends, its subscribers go, and those of one that runs stay.
func TestAnInterruptedRehearsalLeavesNothing(t *testing.T) {
	v := newVenue(t, roomyEdge, "match")
	running, log := v.startRehearsal()
	during := v.subscribers()
	viewer := during[len(during)-1]
	if len(during) != 6 || viewer.Name != "weir-rehearsal-2-0000002" || !slices.Equal(viewer.Packages, []string{"match"}) || viewer.Streams != 1 ||
		viewer.Expires.IsZero() || time.Until(viewer.Expires) > 16*time.Minute {
		t.Errorf("%+v", during)
	}

	v.until("true", func() string { return fmt.Sprint(v.rows(records.ProfilesFile) > 0 && v.rows(records.ActivityFile) > 0) })

	killed, _ := v.startRehearsal()
	v.must(killed.Process.Kill())
	v.says("Removed 3 test subscribers of weir-rehearsal-3", "bench", "viewers", "--clean")
	_ = killed.Wait() // it was killed, and has been a zombie until now
	if got := fmt.Sprint(v.subscribers()); got != fmt.Sprint(during) {
		t.Error(got)
	}

	v.must(running.Process.Signal(syscall.SIGTERM))
	_ = running.Wait() // a stall on a busy machine makes it fail
	if !strings.Contains(log.String(), "2, of whom 2 have played") || strings.Contains(log.String(), "gave up") {
		t.Error(log)
	}
	v.hasOnlyItsCustomers()
	v.until("[0 0]", func() string { return fmt.Sprint([]int{v.rows(records.ProfilesFile), v.rows(records.ActivityFile)}) })
	v.until("(3)", func() string { return fmt.Sprint(v.ask(api.ChangesPath, v.secret("admin.token"))) })

	// A machine was lost, and its subscribers have expired. The next rehearsal takes over their names.
	const note = "Test subscriber of weir bench viewers (run lost)"
	v.set("weir-rehearsal-2", api.SubscriberRequest{Expires: new("2020-01-01"), Note: new(note + "\nMachine: far\nProcess: 7 in far/away")})
	v.set("weir-rehearsal-2-0000001", api.SubscriberRequest{Expires: new("2020-01-01"), Note: new(note)})
	v.bench("match --count 1 --ramp 0s --for 1s")
	v.hasOnlyItsCustomers()
}

// A drained edge hands each kind of device to another, which has the test subscribers by then.
func TestARehearsalFollowsRedirectsToAnotherEdge(t *testing.T) {
	v := newVenue(t, roomyEdge, "match")
	other := newMember(t).start("join", v.invite("edge"), "--name", "edge2")
	v.says("they go to edge2 at http://"+other.address("viewers"), "cluster", "status")
	v.do("cluster", "drain")
	code, r := v.bench("match --count 6 --ramp 1s --for 8s --iptv 50% --zap 0s")
	if redirects := r.Steps[bench.Redirect]; r.Started != 6 || redirects == nil || redirects.Count != 6 || len(r.Failures)+len(r.GaveUp) > 0 {
		t.Errorf("exit code %d:\n%s", code, r)
	}
	v.hasOnlyItsCustomers()
}

func TestARehearsalNamesTheLimitOfOneAddress(t *testing.T) {
	v := newVenue(t, "{overload: {processor_percent: 0}, clients: {rate: 2, burst: 20}}", "match")
	code, out, errs := v.try(strings.Fields("bench viewers match --count 20 --ramp 0s --for 2s")...)
	for _, want := range []string{"first limit    the edges limit what one address may do", "429 rate_address", "clients.exempt"} {
		if code != exitFail || !strings.Contains(out, want) {
			t.Errorf("exit code %d, want %q in:\n%s%s", code, want, out, errs)
		}
	}
	v.hasOnlyItsCustomers()
}

// Viewers are only told that the edge is overloaded. The report has what it lacks from the edge's own counters.
func TestARehearsalNamesTheBandwidthOfAnEdge(t *testing.T) {
	v := newVenue(t, "{overload: {processor_percent: 0, bandwidth: 30KiB}}", "match")
	code, r := v.bench("match --count 30 --ramp 10s --for 5s --iptv 100%")
	isNamed := func(l swarm.Limit) bool {
		return l.Cause == swarm.Bandwidth && strings.Contains(l.Evidence, "edge.overload.bandwidth")
	}
	if code == exitOK || !slices.ContainsFunc(r.Limits, isNamed) {
		t.Errorf("exit code %d:\n%s", code, r)
	}
	v.hasOnlyItsCustomers()
}

// Nothing is added to a service for a command line that cannot run.
func TestMistakesInARehearsalAreNamed(t *testing.T) {
	f := func(want, args string) {
		t.Helper()
		code, _, errs := weir(t, "", strings.Fields("bench viewers --admin http://"+unusedAddr(t)+" "+args)...)
		if code != exitUsage || !strings.Contains(errs, want) {
			t.Errorf("%s: want %q, got exit code %d: %s", args, want, code, errs)
		}
	}
	f("name a channel to rehearse", "")
	f("is not a share of the viewers", "match --iptv 0.5")
	f("more than all viewers", "match --iptv 60% --televisions 50%")
	f("may follow the channel", "match news")
	f("may follow the channel", "match http://127.0.0.1:1/live/match/index.m3u8")
	f("viewers log in", "match --key k1.pem")
	f("are for a rehearsal", "http://127.0.0.1:1/live/match/index.m3u8")
}
