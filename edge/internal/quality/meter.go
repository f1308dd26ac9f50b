package quality

import (
	"slices"
	"time"
)

// A rateMeter measures the used share of the bandwidth.
type rateMeter struct{ means, rates series }

// measure takes the mean rate of the last seconds. It returns the rate and its rise within surgeWindow, as shares of
// maxRate; 0 if that is 0.
func (m *rateMeter) measure(now time.Time, mean float64, maxRate int64) (share, rise float64) {
	// All endless streams get a segment at once. For a moment the window may have one such burst too many, or too few.
	m.means.add(now, mean, time.Second)
	rate := m.means.median()
	before := m.rates.add(now, rate, surgeWindow)
	if maxRate <= 0 {
		return 0, 0
	}
	return rate / float64(maxRate), (rate - before.value) / float64(maxRate)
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
