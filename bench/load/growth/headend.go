package main

import (
	"context"
	"fmt"
	"net"
	"os/exec"
	"slices"
	"strings"
	"time"
)

// A headend sends one transport stream in real time to ports on loopback. All get their key frames at once, which is
// the worst case for their reader.
type headend struct {
	stream []byte
	rate   int // constant, in bits a second
	from   net.PacketConn
	to     []net.Addr
}

// newHeadend encodes a stream of that rate and length, and finds so many free ports.
func newHeadend(ctx context.Context, ports, rate int, length time.Duration) (h *headend, err error) {
	h = &headend{rate: rate}
	args := fmt.Sprintf("-nostdin -v error -f lavfi -i testsrc2=size=1280x720:rate=25 -f lavfi -i sine=sample_rate=48000 -t %g -c:v libx264 -preset ultrafast "+
		"-g 50 -b:v %d -maxrate %[2]d -bufsize %d -c:a aac -muxrate %d -f mpegts -", length.Seconds(), rate-300_000, rate*2/5, rate)
	if h.stream, err = exec.CommandContext(ctx, "ffmpeg", strings.Fields(args)...).Output(); err != nil {
		return nil, fmt.Errorf("ffmpeg %s: %w", args, err)
	}
	for range ports {
		c, err := net.ListenPacket("udp", "127.0.0.1:0")
		if err != nil {
			return nil, err
		}
		defer c.Close() // all are held until each has its own
		h.to = append(h.to, c.LocalAddr())
	}
	h.from, err = net.ListenPacket("udp", "127.0.0.1:0")
	return h, err
}

// send sends the stream once, or until ctx is done.
func (h *headend) send(ctx context.Context) {
	defer h.from.Close()
	due := time.Now()
	for datagram := range slices.Chunk(h.stream, 7*188) {
		if ctx.Err() != nil {
			return
		}
		for _, to := range h.to {
			_, _ = h.from.WriteTo(datagram, to) // a loss shows as a late segment
		}
		due = due.Add(time.Duration(len(datagram)) * 8 * time.Second / time.Duration(h.rate))
		time.Sleep(time.Until(due))
	}
}
