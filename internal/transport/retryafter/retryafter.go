// Package retryafter reads for how long a server asks to be left alone.
//
// The result is from 0 to an hour, whatever the server says.
package retryafter

import (
	"strconv"
	"time"

	"weir/internal/transport/web"
)

const longest = time.Hour

// Parse reads a field Retry-After that was received at a time: seconds or a date (RFC 9110, 10.2.3). 0: it has neither.
func Parse(field string, received time.Time) time.Duration {
	if n, err := strconv.ParseFloat(field, 64); err == nil {
		return Seconds(n)
	}
	if at, ok := web.ParseHTTPDate(field); ok {
		return Seconds(at.Sub(received).Seconds())
	}
	return 0
}

// Seconds returns the pause for a number of seconds.
func Seconds(n float64) time.Duration {
	if n > 0 { // which NaN is not
		return time.Duration(min(n, longest.Seconds()) * float64(time.Second))
	}
	return 0
}
