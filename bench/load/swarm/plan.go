package swarm

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"weir/internal/format/duration"
)

// A Step changes the number of viewers over some time.
type Step struct {
	Viewers int           // at its end
	Over    time.Duration // 0: at once
}

// A Plan says when viewers arrive and leave, on all machines together.
type Plan struct {
	Steps  []Step
	Random bool          // within a step they come and go at random times, not evenly
	Stay   time.Duration // a viewer gives way to a new one after a random time with this mean; 0: never
}

const (
	// maxArrivals bounds the memory of a plan.
	maxArrivals = 10_000_000
	// maxLength bounds the memory of a run's seconds.
	maxLength = 7 * 24 * time.Hour
	// MinStay is the least time that a viewer stays, so that they have the time to start.
	MinStay = 10 * time.Second
)

// separated matches a number such as 12,500, 1,5k or 20.000, which would be read as another.
var separated = regexp.MustCompile(`\d+,\d+|\d+\.\d+(?:$|[\s,])`)

// ParseSteps reads a list such as "20k, hold 1m, 500k in 1m, 0 in 30s".
func ParseSteps(text string) (steps []Step, err error) {
	if number := separated.FindString(text); number != "" {
		return nil, fmt.Errorf("%q is ambiguous: write numbers as 12500 or 12.5k, and a space after the comma between steps", strings.Trim(number, " ,"))
	}
	var s Step
	for item := range strings.SplitSeq(text, ",") {
		w := strings.Fields(strings.ToLower(item))
		if len(w) > 1 && w[0] == "then" {
			w = w[1:]
		}
		count, over := strconv.Itoa(s.Viewers), "0s"
		switch {
		case len(w) == 1:
			count = w[0]
		case len(w) == 2 && w[0] == "hold":
			over = w[1]
		case len(w) == 3 && (w[1] == "in" || w[1] == "within"):
			count, over = w[0], w[2]
		default:
			count = ""
		}
		n, ok := quantity(count)
		s.Viewers = int(n)
		s.Over, err = duration.Parse(over)
		// A leading zero is the rest of a number with a comma in it, as in "20, 000".
		if !ok || err != nil || s.Over < 0 || len(count) > 1 && strings.HasPrefix(count, "0") && count[1] != '.' {
			return nil, fmt.Errorf(`%q is not a step: write "20000", "500k in 1m" or "hold 5m", with commas only between steps`, strings.TrimSpace(item))
		}
		steps = append(steps, s)
	}
	return steps, nil
}

// quantity reads a number of 0 or more in lower case, which may end in k, m or g.
func quantity(text string) (int64, bool) {
	factor := 1.0
	for i, suffix := range []string{"k", "m", "g"} {
		if rest, ok := strings.CutSuffix(text, suffix); ok {
			text, factor = rest, math.Pow(1000, float64(i+1))
			break
		}
	}
	v, err := strconv.ParseFloat(text, 64)
	v *= factor
	return int64(math.Round(v)), err == nil && v >= 0 && v <= 1e12 && math.Abs(v-math.Round(v)) < 1e-3
}

// Check returns why the plan cannot be run.
func (p Plan) Check() error {
	arrivals, now, length := 0, 0, time.Duration(0)
	for _, s := range p.Steps {
		arrivals, now = arrivals+max(0, s.Viewers-now), s.Viewers
		length += min(s.Over, maxLength+1)
		if length > maxLength {
			return errors.New("a run lasts a week at most")
		}
	}
	if arrivals < 1 || arrivals > maxArrivals {
		return fmt.Errorf("%d viewers arrive: want 1 to %d", arrivals, maxArrivals)
	}
	return nil
}

// Peak returns the most viewers at one time.
func (p Plan) Peak() (n int) {
	for _, s := range p.Steps {
		n = max(n, s.Viewers)
	}
	return n
}

// Length returns how long the plan takes.
func (p Plan) Length() (d time.Duration) {
	for _, s := range p.Steps {
		d += s.Over
	}
	return d
}

// String returns the plan in words.
func (p Plan) String() string {
	var words []string
	now := 0
	for _, s := range p.Steps {
		switch {
		case s.Viewers == now:
			words = append(words, fmt.Sprintf("hold %s", s.Over))
		case s.Over == 0:
			words = append(words, fmt.Sprintf("%d at once", s.Viewers))
		default:
			words = append(words, fmt.Sprintf("%d in %s", s.Viewers, s.Over))
		}
		now = s.Viewers
	}
	text := strings.Join(words, ", ")
	if p.Random {
		text += "; at random times"
	}
	if p.Stay > 0 {
		text += fmt.Sprintf("; a viewer gives way to a new one after %s on average", p.Stay)
	}
	return text
}

// A seat is the time of one viewer, or with [Plan.Stay] of one after another.
type seat struct{ from, until time.Duration }

// seats returns all seats in the order of arrival, the same on each machine. The first to arrive are the first to
// leave, so the seats that are taken at one time have consecutive numbers.
func (p Plan) seats() (seats []seat) {
	dice := rand.New(rand.NewPCG(1, 1))
	start, end, left := time.Duration(0), p.Length(), 0
	for _, s := range p.Steps {
		change := s.Viewers - (len(seats) - left)
		times := make([]time.Duration, max(change, -change))
		for i := range times {
			share := float64(i) / float64(len(times))
			if p.Random {
				share = dice.Float64()
			}
			times[i] = start + time.Duration(share*float64(s.Over))
		}
		slices.Sort(times)
		for _, at := range times {
			if change > 0 {
				seats = append(seats, seat{at, end})
			} else {
				seats[left].until = at
				left++
			}
		}
		start += s.Over
	}
	return seats
}

// leaves returns when the viewer leaves who takes the seat at from.
func (p Plan) leaves(s seat, from time.Duration, dice *rand.Rand) time.Duration {
	if p.Stay == 0 {
		return s.until
	}
	at := from + MinStay + time.Duration(min(dice.ExpFloat64()*float64(p.Stay-MinStay), float64(maxLength)))
	if at > s.until-MinStay {
		return s.until
	}
	return at
}

// A Share is the part of a plan that one machine plays: number Index of Of, counted from 1.
type Share struct{ Index, Of int }

// ParseShare reads "2/5".
func ParseShare(text string) (Share, error) {
	index, of, _ := strings.Cut(text, "/")
	i, err1 := strconv.Atoi(index)
	n, err2 := strconv.Atoi(of)
	if err1 != nil || err2 != nil || i < 1 || i > n || n > 10_000 {
		return Share{}, fmt.Errorf("%q is not a share: write 2/5 on the second of five machines", text)
	}
	return Share{i, n}, nil
}

// has reports whether seat n is this machine's. The turn rotates, so that no machine is tied to one URL.
func (s Share) has(n int) bool { return (n+n/s.Of)%s.Of == s.Index-1 }
