package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"time"

	"weir/playlist"
)

// copies has weir read and publish so many channels, while as many FFmpegs push the same to another origin. They run
// at once because the speed of a virtual machine varies by more from minute to minute than the two differ.
func copies(ctx context.Context, weir string, size int) ([]figure, error) {
	var own, pushed cost
	var errOwn, errPushed error
	var both sync.WaitGroup
	both.Go(func() { own, errOwn = encode(ctx, weir, size, "copy") })
	both.Go(func() { pushed, errPushed = encode(ctx, weir, size, "") })
	both.Wait()
	if errPushed != nil {
		errPushed = fmt.Errorf("where FFmpeg pushes: %w", errPushed)
	}
	return []figure{
		{"processor of weir with its children, of one core", own.weir + own.readers, "%"},
		{"where FFmpeg pushes instead: of weir", pushed.weir, "%"}, {"of those FFmpegs", pushed.readers, "%"},
		{"weir, as a share of those two", 100 * (own.weir + own.readers) / (pushed.weir + pushed.readers), "%"},
		{"longest wait for a segment of 2 s", own.longest.Seconds(), "s"},
	}, errors.Join(errOwn, errPushed)
}

// ladders has weir encode so many channels.
func ladders(ctx context.Context, weir string, size int) ([]figure, error) {
	own, err := encode(ctx, weir, size, "720p")
	return []figure{
		{"processor of the FFmpeg that encodes, of one core", own.encoders, "%"}, {"of weir with its other children", own.weir + own.readers, "%"},
		{"weir, as a share of that FFmpeg", 100 * (own.weir + own.readers) / own.encoders, "%"},
		{"longest wait for a segment of 2 s", own.longest.Seconds(), "s"},
	}, err
}

// A cost is what running channels takes.
type cost struct {
	weir, readers, encoders float64       // per cent of one core
	longest                 time.Duration // from one segment to the next, in any channel
}

// lowLatencyPush has FFmpeg do by itself what ladder: copy does: video and audio apart, in chunks.
const lowLatencyPush = "-nostdin -v fatal -fpsprobesize 0 -i udp://%s -map 0 -c copy -tag:v avc1 -tag:a mp4a -bsf:a aac_adtstoasc -f dash -streaming 1 -seg_duration 2 " +
	"-frag_type duration -frag_duration 0.31 -window_size 5 -ldash 1 -use_timeline 0 -method PUT -http_persistent 1 http://%s/ingest/ch%d/index.mpd"

// encode runs channels with a ladder. Without one, FFmpegs outside of weir push them.
func encode(ctx context.Context, weir string, size int, ladder string) (c cost, err error) {
	n, err := newNode()
	if err != nil {
		return c, err
	}
	defer n.stop()
	from, err := newHeadend(ctx, size, 2_000_000, 3*settled+measured)
	if err != nil {
		return c, err
	}
	config := "ingest: {listen: $ingest}\nstore: {memory: 4GiB}\ndrain: {delay: 0s}\nchannels:\n  defaults: {target_duration: 2s}\n"
	for i := 0; i < size && ladder != ""; i++ {
		config += fmt.Sprintf("  ch%d: {input: 'udp://%s', ladder: %s}\n", i, from.to[i], ladder)
	}
	if err := n.start(ctx, weir, "origin", config); err != nil {
		return c, err
	}
	var crew sync.WaitGroup
	defer crew.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	var pushers []int
	for i := 0; i < size && ladder == ""; i++ {
		cmd := exec.CommandContext(ctx, "ffmpeg", strings.Fields(fmt.Sprintf(lowLatencyPush, from.to[i], n.ingest, i))...)
		if err := cmd.Start(); err != nil {
			return c, err
		}
		pushers = append(pushers, cmd.Process.Pid)
		crew.Go(func() { _ = cmd.Wait() })
	}
	crew.Go(func() { from.send(ctx) })
	time.Sleep(2 * settled)

	shares := map[int]*float64{n.cmd.Process.Pid: &c.weir}
	for _, pid := range append(n.children(), pushers...) {
		shares[pid] = &c.readers
		if line, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid)); bytes.Contains(line, []byte("libx264")) {
			shares[pid] = &c.encoders
		}
	}
	before, began := map[int]time.Duration{}, time.Now()
	for pid := range shares {
		before[pid] = cpuOf(pid)
	}
	c.longest, err = longestWait(ctx, "http://"+n.view+"/live", size, nil)
	for pid, share := range shares {
		took := cpuOf(pid) - before[pid]
		if took <= 0 {
			err = errors.Join(err, fmt.Errorf("process %d has ended, or did nothing", pid))
		}
		*share += 100 * took.Seconds() / time.Since(began).Seconds()
	}
	return c, err
}

// longestWait follows each channel as a viewer does, and returns the longest time from one segment to the next.
// check, if there is one, judges each playlist.
func longestWait(ctx context.Context, base string, channels int, check func(*playlist.Media) error) (time.Duration, error) {
	waits, errs := make([]time.Duration, channels), make([]error, channels)
	var viewers sync.WaitGroup
	for i := range channels {
		viewers.Go(func() { waits[i], errs[i] = follow(ctx, fmt.Sprintf("%s/ch%d/", base, i), check) })
	}
	viewers.Wait()
	return slices.Max(waits), errors.Join(errs...)
}

// follow is longestWait for the first variant of one channel.
func follow(ctx context.Context, base string, check func(*playlist.Media) error) (longest time.Duration, err error) {
	client := &http.Client{Transport: &http.Transport{}}
	defer client.CloseIdleConnections()
	text, err := playlistAt(ctx, client, base+"index.m3u8")
	if err != nil {
		return 0, err
	}
	all, err := playlist.ParseMultivariant(text)
	if err != nil {
		return 0, err
	}
	query := ""
	for i, end := 0, time.Now().Add(measured); time.Now().Before(end); i++ {
		asked := time.Now()
		m, err := listed(ctx, client, base+all.Variants[0].URI+query)
		if err != nil {
			return 0, err
		}
		if last := m.Segments[len(m.Segments)-1]; last.Gap || last.Discontinuity {
			return 0, fmt.Errorf("%s: a gap or a discontinuity", base)
		}
		if check != nil {
			if err := check(m); err != nil {
				return 0, fmt.Errorf("%s: %w", base, err)
			}
		}
		if i > 1 { // the first two requests start anywhere in a segment
			longest = max(longest, time.Since(asked))
		}
		// MediaMTX answers a request without _HLS_part at the segment's first part, and weir at its end.
		query = fmt.Sprintf("?_HLS_msn=%d&_HLS_part=0", m.Next()+1)
	}
	return longest, nil
}
