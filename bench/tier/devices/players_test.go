package devices

import (
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"weir/bench/internal/fixture/kodi"
	"weir/bench/tier"
)

// A player is a program in a room. It has its own settings, apart from those that lead to the screen and the speaker.
// Its methods end the test if they cannot reach it.
type player interface {
	// open starts to play a URL. It is called once.
	open(url string)
	// seek goes to so many seconds from the start.
	seek(to int)
	// over reports whether it has stopped playing, and with which error.
	over() (bool, error)
}

// lowerPriority has a player leave the processor to weir and the publishers, which have their own machines outside a test.
// All players together can saturate two cores, and would then slow a publisher to less than real time.
func lowerPriority(cmd *exec.Cmd) {
	cmd.Args = append([]string{"nice", "-n", "10"}, cmd.Args...)
	cmd.Path, cmd.Err = exec.LookPath("nice")
}

// A program is a player that is one process, which ends with what it plays.
type program struct {
	*room
	process *tier.Process
	stdin   io.Writer
}

func (p *program) start(name string, args ...string) {
	tier.Need(p.t, name)
	cmd := p.command(name, args...)
	lowerPriority(cmd)
	stdin, err := cmd.StdinPipe()
	must(p.t, err)
	p.stdin = stdin
	p.process = tier.Launch(p.t, cmd)
}

// tell writes a line to the program.
func (p *program) tell(to io.Writer, words ...any) {
	_, err := fmt.Fprintln(to, words...)
	must(p.t, err)
}

func (p *program) over() (bool, error) { return p.process.Ended() }

type vlc struct{ program }

func newVLC(r *room) player { return &vlc{program{room: r}} }

// VLC refuses to run as root, which all tests are in their namespace.
func (p *vlc) open(url string) {
	tier.Need(p.t, "vlc")
	p.start("unshare", "--map-user=1", "--map-group=1", "vlc", "--intf=oldrc", "--rc-fake-tty", "--play-and-exit", "--vout=xcb_x11", "--aout=pulse", url)
}

func (p *vlc) seek(to int) { p.tell(p.stdin, "seek", to) }

type mpv struct{ program }

func newMPV(r *room) player { return &mpv{program{room: r}} }

func (p *mpv) socket() string { return filepath.Join(p.dir, "mpv.socket") }

func (p *mpv) open(url string) {
	p.start("mpv", "--no-config", "--quiet", "--input-ipc-server="+p.socket(), "--vo=x11", "--ao=pulse", url)
}

func (p *mpv) seek(to int) {
	conn, err := net.Dial("unix", p.socket())
	must(p.t, err)
	defer conn.Close()
	p.tell(conn, "no-osd seek", to, "absolute")
}

type ffmpeg struct {
	program
	url string
}

func newFFmpeg(r *room) player { return &ffmpeg{program: program{room: r}} }

func (p *ffmpeg) open(url string) {
	p.url = url
	p.play()
}

// FFmpeg seeks only when it starts.
func (p *ffmpeg) seek(to int) {
	p.process.Kill()
	p.play("-ss", fmt.Sprint(to))
}

func (p *ffmpeg) play(options ...string) {
	args := append(options, "-nostdin", "-v", "warning", "-i", p.url)
	p.start("ffmpeg", append(args, strings.Fields("-f sdl2 screen -f pulse -buffer_duration 500 speaker")...)...)
}

// A playbin is one of GStreamer's two. gst-launch cannot seek, so a script holds it.
type playbin struct {
	program
	element string
}

func newPlaybin(element string) func(*room) player {
	return func(r *room) player { return &playbin{program{room: r}, element} }
}

// Debian's bindings are for Debian's Python, whichever is first on the PATH.
func (p *playbin) open(url string) {
	p.start("/usr/bin/python3", "testdata/playbin.py", p.element, url)
}

func (p *playbin) seek(to int) { p.tell(p.stdin, to) }

// A mediaCentre is Kodi.
type mediaCentre struct {
	*room
	kodi     *kodi.Kodi
	adaptive bool // inputstream.adaptive reads the stream, and not Kodi's FFmpeg
	started  bool // it has had a player
}

func newKodi(r *room) player {
	return &mediaCentre{room: r, kodi: kodi.Start(r.t, kodi.Options{Env: r.env, Modify: lowerPriority})}
}

func newAdaptiveKodi(r *room) player {
	options := kodi.Options{Env: r.env, Addons: []string{"inputstream.adaptive"}, Modify: lowerPriority}
	return &mediaCentre{room: r, adaptive: true, kodi: kodi.Start(r.t, options)}
}

func (p *mediaCentre) open(url string) {
	if p.adaptive {
		file := filepath.Join(p.dir, "title.strm")
		entry := "#KODIPROP:inputstream=inputstream.adaptive\n#KODIPROP:inputstream.adaptive.manifest_type=hls\n" + url + "\n"
		must(p.t, os.WriteFile(file, []byte(entry), 0o600))
		url = file
	}
	p.kodi.Must("Player.Open", kodi.Object{"item": kodi.Object{"file": url}}, nil)
}

func (p *mediaCentre) seek(to int) {
	p.kodi.Must("Player.Seek", kodi.Object{"playerid": 1, "value": kodi.Object{"time": kodi.Object{"minutes": to / 60, "seconds": to % 60}}}, nil)
}

func (p *mediaCentre) over() (bool, error) {
	playing := p.kodi.Playing()
	if playing {
		p.started = true
		p.kodi.ShowVideo()
	}
	return p.started && !playing, nil
}
