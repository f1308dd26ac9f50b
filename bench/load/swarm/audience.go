package swarm

import (
	"context"
	"fmt"
	"math"
	"net/url"
	"strings"
	"time"

	"weir/bench"
)

// An Audience is subscribers who come for one channel, each with a new device.
type Audience struct {
	Channel     bench.Channel
	Subscribers []Subscriber // as many as [Share.Subscribers] says

	IPTV        float64       // the part of the viewers who have IPTV apps; half of those prefer endless MPEG-TS
	Televisions float64       // the part who log in to the viewers' app by a code; the rest do so by password
	Zap         time.Duration // a viewer glances at another channel after a random time with this mean; 0: never
	NoPages     bool          // the edges do not serve the viewers' app
}

// A Subscriber is the login of one viewer at a time.
type Subscriber struct {
	Name, Password string
	Others         []bench.Channel // of their packages, to which they zap
}

// Subscribers returns how many the machine of a share needs, so that no two of its viewers have the same at one time.
func (s Share) Subscribers(p Plan) int {
	if s.Of == 1 {
		return p.Peak()
	}
	// The machine has one of each s.Of seats, and the seats that are taken may begin and end within such a turn.
	return (p.Peak()+s.Of-1)/s.Of + 1
}

// String returns the audience in words; "" for nil.
func (a *Audience) String() string {
	if a == nil {
		return ""
	}
	text := fmt.Sprintf("%.0f %% watched %s with IPTV apps, and the rest with the viewers' app", 100*a.IPTV, a.Channel.Name)
	if a.Televisions > 0 {
		text += fmt.Sprintf("; %.0f %% logged in by a code", 100*a.Televisions)
	}
	if a.Zap > 0 {
		text += fmt.Sprintf("; they zapped every %s on average", a.Zap)
	}
	return text
}

// kindOf returns the device of seat n. Multiples of √2 give each run of seats nearly the exact mix, whatever their lines.
func (a *Audience) kindOf(n int) bench.DeviceKind {
	switch _, at := math.Modf(float64(n) * math.Sqrt2); {
	case at < a.IPTV/2:
		return bench.XtreamTS
	case at < a.IPTV:
		return bench.XtreamHLS
	case at < a.IPTV+a.Televisions:
		return bench.Television
	}
	return bench.Browser
}

func (a *Audience) subscriberOf(n int, share Share) *Subscriber {
	return &a.Subscribers[n/share.Of%len(a.Subscribers)]
}

// playerConnections is how many a device keeps for video and audio. A real browser has one of HTTP/2 for all, so those of
// its arrival must not stay open and count against the edge's limit.
const playerConnections = 2

// play is the viewer of seat n, who starts at an edge.
func (a *Audience) play(ctx context.Context, n int, share Share, edge *url.URL, player bench.ViewerOptions) error {
	if !player.Low.On {
		for _, c := range player.Clients {
			c.MaxIdle = playerConnections
		}
	}
	s := a.subscriberOf(n, share)
	d, err := bench.NewDevice(bench.DeviceOptions{Player: player, Kind: a.kindOf(n), Number: n,
		Root: strings.TrimSuffix(edge.EscapedPath(), "/"), Name: s.Name, Password: s.Password, NoPages: a.NoPages,
		Channel: a.Channel, Others: s.Others, Zap: a.Zap})
	if err != nil {
		return err
	}
	return d.Play(ctx)
}

// IsRehearsal reports whether the viewers were an [Audience].
func (r *Result) IsRehearsal() bool { return r.Setup.Audience != "" }
