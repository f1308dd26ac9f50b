package ffmpeg

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"
)

// Tools is what an installed FFmpeg can do.
type Tools struct {
	Program  string
	Sandbox  Sandbox // of all its processes
	Version  string
	Hardware Hardware // what encodes; "": software
	Device   string   // of Hardware, where it has a file
	Writes   bool     // the drawtext filter exists and finds a font
	// DropsCaptions is set if Hardware cannot write closed captions, as VAAPI in FFmpeg 5.1.
	DropsCaptions bool

	presumed bool   // FFmpeg has not said what it can do
	subject  string // what Detect has looked at; "": no other process may rely on it
	release  release
	encoders map[string]bool
	lists    map[Kind]func() map[string]bool // of the other components
}

// Hardware is a family of hardware encoders, by the name that FFmpeg's encoders have behind the codec.
type Hardware string

// The families that are known.
const (
	VAAPI Hardware = "vaapi"
	NVENC Hardware = "nvenc"
	QSV   Hardware = "qsv"
)

// Limits of a probe: a query of FFmpeg's capabilities, or a test encode of a few frames.
const (
	queryTimeout = 10 * time.Second
	maxOutput    = 1 << 20 // bytes
)

// Detect looks at an FFmpeg, and finds its hardware encoder if one is wanted: any of them for "auto", none for "off".
// why says in one line why there is none although one was wanted.
func Detect(ctx context.Context, program, hardware string, s Sandbox) (t *Tools, why error, err error) {
	var errFont error
	var drawing sync.WaitGroup
	drawing.Go(func() { // without a font, drawtext makes FFmpeg fail
		const draw = "-nostdin -v error -f lavfi -i color=size=64x64:rate=1,drawtext=text=x -frames:v 1 -f null -"
		_, errFont = s.output(ctx, program, strings.Fields(draw)...)
	})
	t, err = Find(ctx, program, s)
	drawing.Wait()
	if err != nil {
		return nil, nil, err
	}
	t.Writes = errFont == nil
	if hardware != "off" {
		why = t.findHardware(ctx, hardware, "/dev")
	}
	t.noteSubject(hardware, "/dev")
	return t, why, nil
}

// Find reads the version and the encoders of an FFmpeg. Unlike [Detect], it tries nothing out.
func Find(ctx context.Context, program string, s Sandbox) (*Tools, error) {
	path, err := exec.LookPath(program)
	switch {
	case errors.Is(err, fs.ErrPermission):
		return nil, fmt.Errorf("FFmpeg cannot be run: %s (encoder.ffmpeg) is no program that weir's user may execute", program)
	case err != nil:
		return nil, fmt.Errorf("FFmpeg is missing: no program %s (encoder.ffmpeg): install it, as with apt-get install ffmpeg", program)
	}
	t := &Tools{Program: path, Sandbox: s, lists: lazyLists(path, s)}
	var version, encoders []byte
	var errVersion, errEncoders error
	var all sync.WaitGroup // in parallel: each start of FFmpeg delays the channels by 0.1 s
	all.Go(func() { version, errVersion = s.output(ctx, path, "-version") })
	all.Go(func() { encoders, errEncoders = s.output(ctx, path, "-hide_banner", "-encoders") })
	all.Wait()
	if errVersion != nil {
		return nil, fmt.Errorf("%s -version (encoder.ffmpeg): %w%s", path, errVersion, s.advice(errVersion.Error()))
	}
	f := strings.Fields(string(version))
	if len(f) < 3 || f[0] != "ffmpeg" || f[1] != "version" {
		return nil, fmt.Errorf("%s (encoder.ffmpeg) is not FFmpeg: its -version does not begin with ffmpeg version", path)
	}
	t.Version, t.release = f[2], parseRelease(string(version))
	if errEncoders != nil {
		return nil, fmt.Errorf("%s -encoders (encoder.ffmpeg): %w", path, errEncoders)
	}
	t.encoders = parseList(encoders)
	return t, nil
}

// ErrSlow matches the error of an FFmpeg that has not responded within the time of a probe, as on a busy machine.
var ErrSlow = errors.New("gave no response in time")

// Presume returns what stands in for an FFmpeg that is slow: a complete one without hardware, of the oldest release
// that weir supports.
func Presume(program string, s Sandbox) *Tools {
	return &Tools{Program: program, Sandbox: s, presumed: true, release: release{5, 1}}
}

// Software returns the same FFmpeg without its hardware encoder.
func (t Tools) Software() *Tools {
	t.Hardware, t.Device, t.DropsCaptions = "", "", false
	return &t
}

// Prober returns the ffprobe that lies beside FFmpeg, or else the one in PATH.
func (t *Tools) Prober() (string, error) {
	for _, program := range []string{filepath.Join(filepath.Dir(t.Program), "ffprobe"), "ffprobe"} {
		if path, err := exec.LookPath(program); err == nil {
			return path, nil
		}
	}
	return "", fmt.Errorf("ffprobe is missing: install it beside %s (encoder.ffmpeg), as apt-get install ffmpeg does", t.Program)
}

// Has reports whether there is an encoder of that name.
func (t *Tools) Has(encoder string) bool { return t.presumed || t.encoders[encoder] }

// Encoder returns the name of the video encoder for a codec: h264, hevc or av1.
func (t *Tools) Encoder(codec string) string {
	if t.Hardware != "" {
		return codec + "_" + string(t.Hardware)
	}
	return map[string]string{"h264": "libx264", "hevc": "libx265", "av1": "libsvtav1"}[codec]
}

// Need returns an error if there is no encoder of that name.
func (t *Tools) Need(encoder string) error {
	if t.Has(encoder) {
		return nil
	}
	return fmt.Errorf("%s has no encoder %s: install a complete FFmpeg, or name another one in encoder.ffmpeg", t.Program, encoder)
}

// findHardware tries families by encoding a frame. dev is the directory of devices.
func (t *Tools) findHardware(ctx context.Context, wanted, dev string) error {
	var whys []string
	for _, h := range []Hardware{NVENC, QSV, VAAPI} {
		if wanted != "auto" && wanted != string(h) {
			continue
		}
		device, err := t.try(ctx, h, dev)
		if err == nil {
			options, err := t.Sandbox.output(ctx, t.Program, "-hide_banner", "-h", "encoder=h264_"+string(h))
			t.Hardware, t.Device, t.DropsCaptions = h, device, err == nil && !bytes.Contains(options, []byte("a53"))
			return nil
		}
		whys = append(whys, fmt.Sprintf("%s: %v", h, err))
	}
	if len(whys) == 0 {
		return fmt.Errorf("encoder.hardware: there is no %q, only auto, off, %s, %s and %s", wanted, NVENC, QSV, VAAPI)
	}
	return errors.New(strings.Join(whys, "; "))
}

// try returns the first device with which a family encodes.
func (t *Tools) try(ctx context.Context, h Hardware, dev string) (device string, err error) {
	encoder := "h264_" + string(h)
	if !t.Has(encoder) {
		return "", fmt.Errorf("this FFmpeg has no %s", encoder)
	}
	pattern := dev + "/dri/renderD*"
	if h == NVENC {
		pattern = dev + "/nvidia[0-9]*"
	}
	devices, _ := filepath.Glob(pattern)
	if len(devices) == 0 {
		return "", fmt.Errorf("no device %s", pattern)
	}
	var whys []string
	for _, device := range devices {
		args := append([]string{"-nostdin", "-v", "error"}, DeviceArgs(h, device)...)
		args = append(args, "-f", "lavfi", "-i", "color=size=320x240:rate=25", "-vf", Upload(h, false), "-frames:v", "5", "-c:v", encoder, "-f", "null", "-")
		if _, err = t.Sandbox.output(ctx, t.Program, args...); err == nil || h == NVENC { // NVENC tries all cards by itself
			return device, err
		}
		whys = append(whys, device+": "+err.Error())
	}
	return "", errors.New(strings.Join(whys, ", "))
}

// DeviceArgs are the options that open a hardware device.
func DeviceArgs(h Hardware, device string) []string {
	switch h {
	case VAAPI:
		return []string{"-vaapi_device", device}
	case QSV:
		return []string{"-init_hw_device", "qsv=hw,child_device=" + device, "-filter_hw_device", "hw"}
	}
	return nil
}

// Upload is the filter that hands frames to an encoder, with 8 or 10 bits a sample.
func Upload(h Hardware, tenBits bool) string {
	planar, semiPlanar := "format=yuv420p", "format=nv12"
	if tenBits {
		planar, semiPlanar = "format=yuv420p10le", "format=p010le"
	}
	switch h {
	case VAAPI:
		return semiPlanar + ",hwupload"
	case QSV:
		return semiPlanar + ",hwupload=extra_hw_frames=64"
	case NVENC:
		return semiPlanar
	}
	return planar
}

// output runs a command that ends by itself. The error is the first line that it wrote: the others are consequences.
func (s Sandbox) output(ctx context.Context, program string, args ...string) ([]byte, error) {
	text, _, err := s.timedOutput(ctx, cmp.Or(s.Patience, queryTimeout), program, args...)
	return text, err
}

// timedOutput is output with that timeout, and also returns the CPU time that the command took.
func (s Sandbox) timedOutput(ctx context.Context, timeout time.Duration, program string, args ...string) ([]byte, time.Duration, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Cancel = func() error { return signalGroup(cmd.Process, syscall.SIGKILL) }
	cmd.Env = append(environment(), "AV_LOG_FORCE_NOCOLOR=1")
	var out, errs cappedOutput
	cmd.Stdout, cmd.Stderr, cmd.WaitDelay = &out, &errs, time.Second
	release, err := s.spawn(cmd, Access{})
	if err == nil {
		err = cmd.Wait()
		release()
	}
	switch {
	case err == nil:
		return out.text, cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime(), nil
	case errors.Is(ctx.Err(), context.DeadlineExceeded):
		return nil, 0, ErrSlow
	case ctx.Err() != nil:
		return nil, 0, ctx.Err()
	}
	for line := range strings.Lines(string(errs.text)) {
		line = strings.TrimSpace(line)
		if line != "" && !strings.HasPrefix(line, "libva info:") { // which ignores FFmpeg's log level
			return nil, 0, errors.New(line)
		}
	}
	return nil, 0, err
}

// cappedOutput takes what a program writes. One that writes too much loses its pipe, which ends it.
type cappedOutput struct{ text []byte }

func (a *cappedOutput) Write(p []byte) (int, error) {
	if len(a.text)+len(p) > maxOutput {
		return 0, errors.New("wrote more than FFmpeg does")
	}
	a.text = append(a.text, p...)
	return len(p), nil
}
