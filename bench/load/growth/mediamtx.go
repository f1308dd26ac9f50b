package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"time"

	"weir/playlist"
)

// kept is how much of each channel both servers keep. MediaMTX lists all of it. weir lists half, and keeps the other
// half and one segment more for players that still have an older playlist.
const kept = 28 * time.Second

const weirConfig = `ingest: {listen: $ingest}
store: {memory: 4GiB}
drain: {delay: 0s}
channels:
  defaults: {target_duration: 2s, window: %[1]v, retention: %[1]v}
`

// mediaMTXConfig switches off all servers but HLS. MediaMTX ends a part once it has that duration: at 8 frames, as weir.
const mediaMTXConfig = `logLevel: warn
rtsp: no
rtmp: no
webrtc: no
srt: no
udpReadBufferSize: %d
hlsAddress: %s
hlsAlwaysRemux: yes
hlsVariant: lowLatency
hlsSegmentDuration: 2s
hlsSegmentCount: %d
hlsPartDuration: 320ms
paths:
`

// socketBuffer returns the size that weir gets for its sockets. MediaMTX refuses to request more than Linux grants.
func socketBuffer() int {
	text, _ := os.ReadFile("/proc/sys/net/core/rmem_max")
	limit, _ := strconv.Atoi(strings.TrimSpace(string(text))) // 0 is the system's default
	return min(limit, 4<<20)
}

// besideTitle is the title of the table, which says so if MediaMTX is missing.
func besideTitle() string {
	const title = "Copied channels beside MediaMTX, each 720p at 4 Mbit/s by UDP"
	if _, err := exec.LookPath("mediamtx"); err != nil {
		return title + " (weir alone: `mediamtx` is not in PATH; conda-forge has it)"
	}
	return title
}

// A rival is a server in the comparison, with the resources that it used.
type rival struct {
	*node
	name, base        string
	listed            time.Duration
	processor, memory float64 // per cent of one core for a channel; the mean in MiB
	longest           time.Duration
	err               error
}

// besideMediaMTX has weir and MediaMTX make low-latency HLS of the same packets at the same time.
func besideMediaMTX(ctx context.Context, weir string, size int) (figures []figure, err error) {
	const filled = kept + 2*settled // both have dropped segments by then, and collected them
	from, err := newHeadend(ctx, 2*size, 4_000_000, filled+measured+settled)
	if err != nil {
		return nil, err
	}
	n, err := newNode()
	if err != nil {
		return nil, err
	}
	defer n.stop()
	config := fmt.Sprintf(weirConfig, kept/2)
	for i := range size {
		config += fmt.Sprintf("  ch%d: {input: 'udp://%s'}\n", i, from.to[2*i])
	}
	if err := n.start(ctx, weir, "origin", config); err != nil {
		return nil, err
	}
	rivals := []*rival{{node: n, name: "weir", base: "http://" + n.view + "/live", listed: kept / 2}}
	if program, err := exec.LookPath("mediamtx"); err == nil {
		n, err := newNode()
		if err != nil {
			return nil, err
		}
		defer n.stop()
		config := fmt.Sprintf(mediaMTXConfig, socketBuffer(), n.view, kept/(2*time.Second))
		for i := range size {
			config += fmt.Sprintf("  ch%d: {source: 'udp+mpegts://%s'}\n", i, from.to[2*i+1])
		}
		if err := os.WriteFile(n.file("mediamtx.yml"), []byte(config), 0o600); err != nil {
			return nil, err
		}
		if err := n.launch(program, n.file("mediamtx.yml")); err != nil {
			return nil, err
		}
		rivals = append(rivals, &rival{node: n, name: "MediaMTX", base: "http://" + n.view, listed: kept})
	}

	var sender, meters sync.WaitGroup
	defer sender.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	sender.Go(func() { from.send(ctx) })
	time.Sleep(filled)
	for _, r := range rivals {
		meters.Go(func() { r.measure(ctx, size) })
	}
	meters.Wait()

	for _, r := range rivals {
		if r.err != nil {
			r.stop()
			return figures, fmt.Errorf("%s: %w\n%s", r.name, r.err, tail(r.said.String()))
		}
		figures = append(figures, figure{r.name + ": processor for a channel, of one core", r.processor, "%"},
			figure{r.name + ": memory", r.memory, "MiB"}, figure{r.name + ": longest wait for a segment of 2 s", r.longest.Seconds(), "s"})
	}
	if len(rivals) == 2 {
		figures = append(figures, figure{"weir's processor time, as a share of MediaMTX's", 100 * rivals[0].processor / rivals[1].processor, "%"},
			figure{"weir's memory, as a share of MediaMTX's", 100 * rivals[0].memory / rivals[1].memory, "%"})
	}
	return figures, nil
}

// measure notes what the server and its children take while a viewer follows the playlist of each channel.
func (r *rival) measure(ctx context.Context, channels int) {
	pids := append(r.children(), r.cmd.Process.Pid)
	cpu := func() (sum time.Duration) {
		for _, pid := range pids {
			sum += cpuOf(pid)
		}
		return sum
	}
	var viewers sync.WaitGroup
	before, started := cpu(), time.Now()
	viewers.Go(func() { r.longest, r.err = longestWait(ctx, r.base, channels, r.check) })
	const samples = 40
	for range samples {
		time.Sleep(measured / samples)
		for _, pid := range pids {
			r.memory += memoryOf(pid) / samples
		}
	}
	r.processor = 100 * (cpu() - before).Seconds() / time.Since(started).Seconds() / float64(channels)
	viewers.Wait()
	if r.err == nil && r.longest < time.Second {
		r.err = errors.New("it does not hold requests until the next segment, so the viewers cost it more")
	}
}

// check makes sure that the server does the work that is compared.
func (r *rival) check(m *playlist.Media) error {
	var listed time.Duration
	for _, s := range m.Segments {
		listed += s.Duration
	}
	switch parts := len(m.Segments[len(m.Segments)-1].Parts); {
	case parts < 6 || parts > 7:
		return fmt.Errorf("a segment has %d parts, not 6 or 7", parts)
	case m.Segments[0].Gap:
		return errors.New("the playlist is not full yet: the machine may be too busy to send in real time")
	case (listed - r.listed).Abs() > time.Second:
		return fmt.Errorf("the playlist lists %v, not %v", listed, r.listed)
	}
	return nil
}
