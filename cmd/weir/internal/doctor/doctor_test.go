package doctor

import (
	"context"
	"errors"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"testing/fstest"
	"testing/synctest"
	"time"
)

// fake is a machine with systemd and 16 GiB on which nothing is wrong, until a test changes it.
type fake struct {
	Options
	t     *testing.T
	files fstest.MapFS
	units map[string]string

	mu    sync.Mutex
	asked []string // of the resolver
}

func newFake(t *testing.T) *fake {
	m := &fake{t: t, files: fstest.MapFS{}, units: map[string]string{}}
	m.Options = Options{Viewers: 100_000, Configs: Configs{Dir: t.TempDir()}, System: System{Root: m.files, PageSize: 4096,
		OpenFiles: func() (int64, error) { return 524288, nil },
		Clock:     func() (bool, time.Duration, error) { return true, 20 * time.Millisecond, nil },
		Unit:      func(_ context.Context, name string) (string, error) { return m.units[name], nil },
		Space:     func(context.Context, string) (Space, error) { return Space{Free: 5 << 30, Used: 6 << 30}, nil },
		Lookup: func(ctx context.Context, host string) ([]string, error) {
			m.mu.Lock()
			m.asked = append(m.asked, host)
			m.mu.Unlock()
			switch host {
			case "gone.example":
				return nil, &net.DNSError{IsNotFound: true}
			case "slow.example":
				time.Sleep(1500 * time.Millisecond)
			case "mute.example":
				<-ctx.Done()
				return nil, errors.New("lookup mute.example: i/o timeout")
			}
			return []string{"192.0.2.1"}, nil
		}}}
	m.set("proc/meminfo", "MemTotal:       16777216 kB", "proc/self/cgroup", "0::/user.slice", "run/systemd/system", "", "etc/debian_version", "12",
		"fs.nr_open", "1048576", "fs.file-max", "9223372036854775807",
		"net.core.somaxconn", "20000", "net.core.rmem_max", "7500000", "net.core.wmem_max", "7500000",
		"net.ipv4.tcp_syncookies", "1", "net.ipv4.tcp_max_syn_backlog", "1024", "net.ipv4.ip_local_port_range", "32768\t60999",
		"net.ipv4.tcp_wmem", "4096\t16384\t4194304", "net.ipv4.tcp_mem", "190000\t250000\t380000", "net.ipv4.tcp_congestion_control", "cubic",
		pages+"enabled", "always [madvise] never", knob, "always inherit [advise] never")
	m.files["proc/self/ns/net"] = &fstest.MapFile{Mode: fs.ModeSymlink, Data: []byte("net:[1]")}
	t.Setenv("PATH", t.TempDir())
	return m
}

const (
	pages = "sys/kernel/mm/transparent_hugepage/"
	knob  = pages + "hugepages-32kB/shmem_enabled"
	gone  = "(gone)"
	edge  = "origins: [http://192.0.2.1:8080]\n"
)

// set takes pairs of a file or sysctl, and its text.
func (m *fake) set(pairs ...string) {
	for i := 0; i < len(pairs); i += 2 {
		name := pairs[i]
		if strings.HasPrefix(name, "net.") || strings.HasPrefix(name, "fs.") {
			name = "proc/sys/" + strings.ReplaceAll(name, ".", "/")
		}
		m.files[name] = &fstest.MapFile{Data: []byte(pairs[i+1] + "\n")}
		if pairs[i+1] == gone {
			delete(m.files, name)
		}
	}
}

func (m *fake) config(kind, text string) string {
	file := filepath.Join(m.Configs.Dir, kind+".yaml")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		m.t.Fatal(err)
	}
	return file
}

func (m *fake) run(pid, command, cgroup, files string) {
	m.set("proc/"+pid+"/cmdline", strings.ReplaceAll(command+" ", " ", "\x00"), "proc/"+pid+"/cgroup", "0::"+cgroup,
		"proc/"+pid+"/limits", "Max processes  96345  96345  processes\nMax open files            "+files+"  1048576  files")
}

// ffmpeg installs one that has these encoders.
func (m *fake) ffmpeg(encoders ...string) {
	script := "#!/bin/sh\necho ffmpeg version 7.1\necho ' V..... " + strings.Join(encoders, "\n V..... ") + "'\n"
	if err := os.WriteFile(filepath.Join(os.Getenv("PATH"), "ffmpeg"), []byte(script), 0o700); err != nil {
		m.t.Fatal(err)
	}
}

// finds checks how many problems there are, and that the report has each text; one that begins with ! it must lack.
func (m *fake) finds(problems int, texts ...string) {
	m.t.Helper()
	r, err := Examine(m.t.Context(), m.Options)
	if err != nil {
		m.t.Fatal(err)
	}
	if got := r.Count(Problem); got != problems {
		m.t.Errorf("%d problems, want %d:\n%s", got, problems, r)
	}
	flat := strings.Join(strings.Fields(strings.ReplaceAll(r.String(), m.Configs.Dir+"/", "")), " ")
	for _, text := range texts {
		if text, lacks := strings.CutPrefix(text, "!"); strings.Contains(flat, text) == lacks {
			m.t.Errorf("%q: wanted %v in\n%s", text, !lacks, r)
		}
	}
	for _, f := range r.Findings {
		if f.Status == Problem && (f.Why == "" || len(f.Fix) == 0 && f.Advice == "") {
			m.t.Errorf("no reason or no remedy: %+v", f)
		}
	}
}

func TestWithoutAConfigNoNameIsLookedUp(t *testing.T) {
	m := newFake(t)
	m.finds(0, "without a config", "cannot tell dns", "cannot tell disk", "note ffmpeg", "!sysctl -w", "!container")
	if len(m.asked) > 0 {
		t.Error(m.asked)
	}
}

func TestSettingsOfTheKernelAreComparedWithTheirSums(t *testing.T) {
	f := func(problems int, want string, settings ...string) {
		t.Helper()
		m := newFake(t)
		m.set(settings...)
		m.finds(problems, want)
	}
	f(1, "sysctl -w net.core.somaxconn=20000", "net.core.somaxconn", "19999")
	f(0, "cannot tell backlog", "net.core.somaxconn", "many")
	f(1, "sysctl -w net.ipv4.tcp_max_syn_backlog=20000", "net.ipv4.tcp_syncookies", "0")
	f(1, "sysctl -w net.ipv4.ip_local_port_range='10240 65535'", "net.ipv4.ip_local_port_range", "50000 60238")
	f(0, "has 10240 ports", "net.ipv4.ip_local_port_range", "50000 60239")
	f(1, "sysctl -w net.ipv4.tcp_wmem='4096 16384 4194304'", "net.ipv4.tcp_wmem", "4096 16384 1249999")
	f(1, "sysctl -w net.ipv4.tcp_mem='45777 61036 91554'", "net.ipv4.tcp_mem", "20000 30000 40000")
	f(0, "note buffers: net.core.rmem_max is 212992", "net.core.rmem_max", "212992")
	f(1, "sysctl -w fs.file-max=440000", "fs.file-max", "400000")
	f(0, "tracks nothing", "net.netfilter.nf_conntrack_count", "0", "net.netfilter.nf_conntrack_max", "65536")
	f(1, "sysctl -w net.netfilter.nf_conntrack_max=400000", "net.netfilter.nf_conntrack_count", "7", "net.netfilter.nf_conntrack_max", "262144")
	f(0, "sysctl -w net.ipv4.tcp_congestion_control=cubic", "net.ipv4.tcp_congestion_control", "bbr")
	f(0, "echo advise > /"+knob, knob, "always inherit advise [never]")
	f(0, "pages of 32 KiB are off", knob, "always [inherit] advise never", pages+"shmem_enabled", "always advise [never]")
	f(0, "pages of 32 KiB are on", knob, "always [inherit] advise never", pages+"shmem_enabled", "always [advise] never")
	f(0, "no pages of 32 KiB", knob, gone)
	f(0, "cannot tell large-pages", knob, gone, pages+"enabled", gone)
}

func TestTheClockIsSynchronised(t *testing.T) {
	f := func(problems int, want string, synced bool, maxError time.Duration, err error) {
		t.Helper()
		m := newFake(t)
		m.System.Clock = func() (bool, time.Duration, error) { return synced, maxError, err }
		m.finds(problems, want)
	}
	f(1, "timedatectl set-ntp true", false, 0, nil)
	f(1, "may be wrong by 3s", true, 3*time.Second, nil)
	f(0, "cannot tell clock", false, 0, fs.ErrPermission)
}

// A shell with 1,024 files says nothing about a service, and a generous shell must not hide a service that has few.
func TestLimitsAreThoseOfTheNodeAndNotOfTheShell(t *testing.T) {
	m := newFake(t)
	m.System.OpenFiles = func() (int64, error) { return 1024, nil }
	m.finds(1, "from this shell may open 1024", "ulimit -n 220000")

	m.units["weir-edge"] = "LoadState=loaded\nUnitFileState=enabled\nLimitNOFILE=infinity\nMemoryMax=infinity\n"
	m.units["weir-origin"] = "LoadState=loaded\nUnitFileState=disabled\nLimitNOFILE=4096\n"
	m.finds(0, "the unit weir-edge may open 1048576", "!shell", "!weir-origin")

	m.System.OpenFiles = func() (int64, error) { return 1 << 20, nil }
	m.run("70", "/usr/bin/weir edge --config /etc/weir/edge.yaml", "/system.slice/weir-edge.service", "65536")
	m.set("sys/fs/cgroup/system.slice/weir-edge.service/memory.max", "2147483648")
	m.finds(2, "weir-edge (process 70) may open 65536", `LimitNOFILE=220000\n' > /etc/systemd/system/weir-edge.service.d/`, "prlimit --pid 70 --nofile=220000",
		"has 2.0 GiB, and needs 5.7 GiB", "systemctl set-property weir-edge MemoryMax=5807M")
	m.Viewers = 5000
	m.finds(0)

	m.run("70", "/usr/bin/weir edge", "/system.slice/weir-edge.service/weir-main", "1024") // it has made groups for FFmpeg
	m.finds(1, "weir-edge (process 70) may open 1024")
}

func TestAnEdgesMemoryHasItsSendBuffers(t *testing.T) {
	d := demand{key: "cache.memory", buffers: inFlight(10e9 / 8)}
	if d.total() != baseMemory+250e6 || !strings.Contains(d.String(), "send buffers") {
		t.Errorf("%d: %v", d.total(), d)
	}
}

func TestOnlyNodesOfThisNetworkNamespaceCount(t *testing.T) {
	m := newFake(t)
	m.run("70", "weir viewers --watch", "/", "1024")
	m.run("71", "less edge", "/", "1024")
	m.run("72", "/weir edge", "/system.slice/docker-1.scope", "1024")
	m.files["proc/72/ns/net"] = &fstest.MapFile{Mode: fs.ModeSymlink, Data: []byte("net:[2]")}
	m.finds(0, "!process 7")
	m.run("73", "./weir origin", "/user.slice", "1024")
	m.finds(1, "prlimit --pid 73", "!systemctl")
}

func TestAContainerIsToldWhatOnlyItsHostCanDo(t *testing.T) {
	m := newFake(t)
	m.System.OpenFiles = func() (int64, error) { return 1024, nil }
	m.set("proc/self/environ", "A=b\x00KUBERNETES_SERVICE_HOST=x", "run/systemd/system", gone, "net.ipv4.tcp_mem", gone,
		"net.core.rmem_max", gone, "net.core.wmem_max", "212992", "net.netfilter.nf_conntrack_count", "0",
		"net.ipv4.tcp_congestion_control", "bbr", "net.ipv4.tcp_allowed_congestion_control", "reno bbr",
		"proc/self/cgroup", "0::/", "sys/fs/cgroup/memory.max", "1073741824")
	m.finds(2, "This is a container", "--ulimit nofile=220000", "--memory 5807m", "!ulimit -n",
		"cannot tell buffers: net.ipv4.tcp_mem cannot be seen", "cannot tell buffers: net.core.rmem_max", "cannot tell conntrack",
		"On the host: sysctl -w net.core.wmem_max", "On the host: sysctl -w net.ipv4.tcp_allowed_congestion_control='reno bbr cubic'")
}

func TestNothingIsGuessedWithoutProc(t *testing.T) {
	m := newFake(t)
	m.System.Clock = func() (bool, time.Duration, error) { return false, 0, fs.ErrPermission }
	clear(m.files)
	m.finds(0, "net.core.somaxconn cannot be read", "!sysctl -w")
}

func TestConfigsChangeWhatIsNeeded(t *testing.T) {
	f := func(problems int, want string, configs ...string) {
		t.Helper()
		m := newFake(t)
		for i := 0; i < len(configs); i += 2 {
			m.config(configs[i], configs[i+1])
		}
		m.finds(problems, want)
	}
	f(0, "!rmem_max", "edge", edge)
	f(1, "Add memory, lower cache.memory in edge.yaml", "edge", edge+"cache: {memory: 12GiB}")
	f(1, "need 21 GiB together", "edge", edge+"cache: {memory: 8GiB}", "origin", "store: {memory: 7500MiB}")
	f(0, "needs 5.7 GiB with store.memory", "origin", "")
	f(0, "needs 589 MiB with store.memory", "origin", "access: {mode: cidr, cidrs: [10.0.0.0/8]}")
	f(0, "needs 589 MiB with store.memory", "origin", "listen: 127.0.0.1:8080")
	f(1, "limits.connections in edge.yaml is 50000", "edge", edge+"limits: {connections: 50000}")
	f(1, "Sending overload.bandwidth", "edge", edge+"overload: {bandwidth: 11500MB}")
	f(1, "are 42048", "edge", edge+"fetch: {held_connections: 20000}")
	f(0, "note ports", "edge", edge+"clients: {trusted_proxies: [127.0.0.1/32]}")
	f(0, "note ports", "edge", edge+"proxy_protocol: [127.0.0.1/32]")
	f(0, "has 5.0 GiB free, and holds 6.0 GiB", "edge", edge+"cache: {disk: {dir: cache}}")
	f(1, "needs 11 GiB for cache.disk.max", "edge", edge+"cache: {disk: {dir: cache, max: 11GiB}}")
	f(1, "cannot rewind", "origin", "store: {dir: data, keep_free: 11GiB}")
	f(1, "weir check -q edge.yaml", "edge", "origins: 7")
}

func TestAStoreNeedsHardLinks(t *testing.T) {
	dir := t.TempDir()
	s, err := measure(dir)
	if left, _ := os.ReadDir(dir); err != nil || s.NoLinks != nil || len(left) > 0 {
		t.Errorf("%+v, %v, and the directory has %v", s, err, left)
	}
	x := new(exam)
	x.System.Space = func(context.Context, string) (Space, error) {
		return Space{Free: 5 << 30, NoLinks: fs.ErrPermission}, nil
	}
	for section, want := range map[string]Status{"store": Problem, "cache.disk": OK} {
		if f := x.disk(t.Context(), node{}, section, dir, 0, 0, ""); f.Status != want {
			t.Errorf("%s: %+v", section, f)
		}
	}
}

// On a machine with the kernel's defaults, the package's own settings leave no problem and no note.
func TestThePackageSatisfiesTheDoctor(t *testing.T) {
	m := newFake(t)
	m.ffmpeg("aac")
	m.System.OpenFiles = func() (int64, error) { return 1024, nil }
	m.set("net.core.somaxconn", "4096", "net.core.rmem_max", "212992", "net.core.wmem_max", "212992", "net.ipv4.tcp_syncookies", "0",
		knob, "[never]")
	m.finds(3, "Notes: 3.")
	lines := func(file, pattern string) [][]string {
		text, err := os.ReadFile("../../../../deploy/package/systemd/" + file)
		if err != nil {
			t.Fatal(err)
		}
		return regexp.MustCompile("(?m)^"+pattern+"$").FindAllStringSubmatch(string(text), -1)
	}
	for _, l := range lines("sysctl.conf", `-?(net\S+) = (.*)`) {
		m.set(l[1], l[2])
	}
	for _, l := range lines("tmpfiles.conf", `w-? /(\S+) .* (\w+)`) {
		m.set(l[1], "["+l[2]+"]")
	}
	for _, unit := range []string{"weir-edge", "weir-origin"} {
		for _, l := range lines(unit+".service", `LimitNOFILE=.*`) {
			m.units[unit] = "LoadState=loaded\n" + l[0]
		}
	}
	m.finds(0, "Notes: 0.", "the unit weir-edge", "the unit weir-origin")
}

// The package installs three configs, and most machines use one.
func TestConfigsOfUnusedServicesAreLeftOut(t *testing.T) {
	m := newFake(t)
	m.config("edge", edge)
	origin := m.config("origin", "store: {memory: 64GiB}")
	m.units["weir-edge"] = "LoadState=loaded\nUnitFileState=enabled\nLimitNOFILE=1048576\n"
	m.finds(0, "with edge.yaml:")
	m.Configs.Files = []string{origin}
	m.finds(1, "with origin.yaml:")
	m.Configs.Files = []string{m.config("wrong", "origins: 7")}
	if _, err := Examine(t.Context(), m.Options); err == nil {
		t.Error("a wrong config that was named is no error")
	}
}

func TestTheNamesOfAConfigAreLookedUpOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newFake(t)
		m.config("edge", "origins: [http://good.example:8080, http://good.example:8081, https://gone.example, 'http://[2001:db8::1]:8080', http://slow.example, http://mute.example]")
		m.finds(3, "good.example is 192.0.2.1", "gone.example does not exist", "slow.example took 1.5s, of 2s", "i/o timeout", "origins in edge.yaml")
		if len(m.asked) != 4 {
			t.Error(m.asked)
		}
	})
}

func TestAPairNeedsItsKeyAndItsNames(t *testing.T) {
	m := newFake(t)
	file := m.config("origin", "peer: {origins: [good.example:8082, gone.example:8082], key_file: peer.key}")
	m.finds(1, "peer.key_file: open ")
	if err := os.WriteFile(filepath.Join(filepath.Dir(file), "peer.key"), []byte("0123456789abcdef0123456789abcdef\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	m.finds(1, "good.example is 192.0.2.1", "gone.example does not exist", "peer.origins in origin.yaml")
}

func TestFFmpegHasTheEncodersOfTheChannels(t *testing.T) {
	m := newFake(t)
	const channel = "channels: {news: {input: test, ladder: 720p, codec: hevc}}\n"
	m.config("origin", channel)
	m.finds(1, "FFmpeg is missing", "apt-get install ffmpeg")
	m.ffmpeg("aac")
	m.finds(2, "no encoder libx265 It is needed for channels.news.codec", "no encoder libx264")
	m.ffmpeg("aac", "libx264", "libx265")
	m.finds(0, "7.1 has aac, libx264, libx265 ")
	m.config("origin", channel+"encoder: {hardware: nvenc}")
	m.finds(1, "no h264_nvenc")
}

// What a node has written already counts as its room, and a directory need not exist before the first start.
func TestADirectoryIsMeasured(t *testing.T) {
	dir := t.TempDir()
	link := filepath.Join(t.TempDir(), "link")
	if err := errors.Join(os.Mkdir(dir+"/a", 0o700), os.WriteFile(dir+"/a/b", make([]byte, 1000), 0o600), os.Symlink(dir, link)); err != nil {
		t.Fatal(err)
	}
	for name, used := range map[string]int64{dir: 1000, link: 1000, dir + "/not/yet": 0} {
		if s, err := space(t.Context(), name); err != nil || s.Used != used || s.Free <= 0 {
			t.Errorf("%s: %+v, %v", name, s, err)
		}
	}
}
