package headroom

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"weir/internal/base/abridge"
)

// count returns a number that is not negative, with commas between its thousands.
func count[N int | int64](n N) string {
	if n < 1000 {
		return strconv.Itoa(int(n))
	}
	return fmt.Sprintf("%s,%03d", count(n/1000), n%1000)
}

func plural[N int | int64](n N, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return count(n) + " " + noun + "s"
}

func date(t time.Time) string { return t.UTC().Format("2006-01-02 15:04 UTC") }

// mostNames is how many names a finding lists.
const mostNames = 20

// list returns names in their order, each once.
func list(names []string) string {
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	return abridge.List(names, mostNames)
}

func zoneName(zone string) string {
	if zone == "" {
		return "the default zone"
	}
	return "zone " + zone
}
