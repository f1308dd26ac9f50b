package quality

import (
	"slices"
	"time"
)

// startBuffer is how much media a player loads at its start: three segments of the usual duration.
const startBuffer = 6 * time.Second

// A load is the use of the bandwidth, in shares of it.
type load struct {
	share   float64 // of the last seconds
	lasting float64 // what stays of that once starting players have filled their buffers
	rise    float64 // of lasting, within surgeWindow
}

// A rateMeter measures the use of the bandwidth.
type rateMeter struct {
	means, rates series
	lasting      sample
}

// measure takes the mean rate of the last seconds. It returns the load for maxRate, and none if that is 0.
func (m *rateMeter) measure(now time.Time, mean float64, maxRate int64) load {
	// All endless streams get a segment at once. For a moment the window may have one such burst too many, or too few.
	m.means.add(now, mean, time.Second)
	rate := m.means.median()
	// A player that adds r to the lasting rate first loads r times startBuffer. So the rate is the lasting one plus
	// startBuffer times its slope, which a moving average with that time constant undoes.
	weight := min(1, now.Sub(m.lasting.at).Seconds()/startBuffer.Seconds())
	m.lasting = sample{now, min(rate, m.lasting.value+weight*(rate-m.lasting.value))}
	before := m.rates.add(now, m.lasting.value, surgeWindow)
	if maxRate <= 0 {
		return load{}
	}
	limit := float64(maxRate)
	return load{share: rate / limit, lasting: m.lasting.value / limit, rise: (m.lasting.value - before.value) / limit}
}

// A series has the samples of a window, from the last one before that on.
type series struct{ samples []sample }

type sample struct {
	at    time.Time
	value float64
}

// add adds a sample, and returns the oldest.
func (s *series) add(now time.Time, value float64, window time.Duration) sample {
	s.samples = append(s.samples, sample{now, value})
	for len(s.samples) > 1 && now.Sub(s.samples[1].at) >= window {
		s.samples = s.samples[1:]
	}
	return s.samples[0]
}

func (s *series) median() float64 {
	values := make([]float64, len(s.samples))
	for i, x := range s.samples {
		values[i] = x.value
	}
	slices.Sort(values)
	return values[(len(values)-1)/2]
}
