package scale

// A Counter counts what weir's code has done in a run, for all viewers and not only the modelled players.
type Counter int

// The counters.
const (
	Logins Counter = iota
	FailedLogins
	Homes
	PersonalRows
	FailedRows
	Lists
	FailedLists // also of Home
	EPGs
	DeferredEPGs
	ProfileReads
	ProfileChanges
	FailedProfiles
	ProfileCalls
	Rows
	Redirects
	Chunks
	Lowered
	Offloaded
	Bypasses
	Pulls
	Delegated
	FailedAtAutoscaled
	Updates
	counters
)

func (c Counter) String() string {
	return [counters]string{
		Logins:             "Logins",
		FailedLogins:       "Logins that failed",
		Homes:              "Loads of Home",
		PersonalRows:       "Loads of Home's personal rows",
		FailedRows:         "Loads of personal rows that an edge put off, or that failed",
		Lists:              "Lists for IPTV apps",
		FailedLists:        "Loads of Home or of a list that failed",
		EPGs:               "EPGs for IPTV apps",
		DeferredEPGs:       "EPGs that an edge put off, or that failed",
		ProfileReads:       "Reads of profiles",
		ProfileChanges:     "Changes to profiles",
		FailedProfiles:     "Reads and changes of profiles that failed",
		ProfileCalls:       "Requests to origins about profiles and playbacks",
		Rows:               "Rows that origins read or wrote",
		Redirects:          "Redirects to another edge",
		Chunks:             "Chunks of endless MPEG-TS",
		Lowered:            "Segments and chunks under a lowered quality",
		Offloaded:          "Segments from the CDN",
		Bypasses:           "Segments that weir's player took from its edge, since the CDN was late",
		Pulls:              "Segments that the CDN pulled from edges",
		Delegated:          "Segments from autoscaled edges",
		FailedAtAutoscaled: "Requests of HLS players that failed at an autoscaled edge",
		Updates:            "Updates that a leader sent to its follower",
	}[c]
}

func (r *Result) add(c Counter, n int) { r.current.Counts[c] += float64(n) }
