package hosts

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

// relay makes an address at which gossip with e, packets and streams, takes so much longer each
// way: what netem does where a kernel has it. It counts packets.
func (w *world) relay(e *node, delay time.Duration, count *atomic.Int64) (addr string) {
	w.Helper()
	l, err := net.Listen("tcp", here()+":0")
	w.must(err)
	packets, err := net.ListenPacket("udp", l.Addr().String())
	w.must(err)
	ctx, stop := context.WithCancel(context.WithoutCancel(w.Context()))
	var all sync.WaitGroup
	all.Go(func() { relayPackets(ctx, packets, e.gossip, delay, count) })
	all.Go(func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			all.Go(func() { relayStream(ctx, c, e.gossip, delay) })
		}
	})
	w.Cleanup(func() {
		stop()
		_, _ = l.Close(), packets.Close()
		all.Wait()
	})
	return l.Addr().String()
}

func relayPackets(ctx context.Context, from net.PacketConn, to string, delay time.Duration, count *atomic.Int64) {
	out, err := net.Dial("udp", to)
	if err != nil {
		return
	}
	defer out.Close()
	var late sync.WaitGroup
	defer late.Wait()
	buf := make([]byte, 64<<10)
	for ctx.Err() == nil {
		n, _, err := from.ReadFrom(buf)
		if err != nil {
			return
		}
		p := append([]byte(nil), buf[:n]...)
		count.Add(1)
		late.Add(1)
		time.AfterFunc(delay, func() { _, _ = out.Write(p); late.Done() })
	}
}

func relayStream(ctx context.Context, in net.Conn, to string, delay time.Duration) {
	defer in.Close()
	out, err := net.DialTimeout("tcp", to, time.Second)
	if err != nil {
		return
	}
	defer out.Close()
	stop := context.AfterFunc(ctx, func() { _, _ = in.Close(), out.Close() })
	defer stop()
	var both sync.WaitGroup
	both.Go(func() { trickle(out, in, delay) })
	both.Go(func() { trickle(in, out, delay) })
	both.Wait()
}

// trickle writes what it reads so much later.
func trickle(to, from net.Conn, delay time.Duration) {
	type piece struct {
		p   []byte
		due time.Time
	}
	pieces := make(chan piece, 1024)
	go func() {
		defer close(pieces)
		for {
			buf := make([]byte, 16<<10)
			n, err := from.Read(buf)
			if n > 0 {
				pieces <- piece{buf[:n], time.Now().Add(delay)}
			}
			if err != nil {
				return
			}
		}
	}()
	for p := range pieces {
		time.Sleep(time.Until(p.due))
		_, _ = to.Write(p.p) // what comes for nobody is read all the same
	}
	time.Sleep(delay)
	if half, ok := to.(interface{ CloseWrite() error }); ok {
		_ = half.CloseWrite()
	}
}
