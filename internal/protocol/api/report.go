package api

import (
	"context"
	"net/http"
	"net/url"
	"time"
)

// ReportPath is where an edge reports on the viewers of a past time.
const ReportPath = ViewersPath + "/report"

// A Report says who watched in a period, how well it went, and what it cost.
type Report struct {
	Subject string    `json:"subject"`         // What it is about, in words: all titles, a title, a series, an event or a programme.
	Title   string    `json:"title,omitempty"` // The channel's name, or /vod/NAME, if it is about one title.
	From    time.Time `json:"from"`            // When the period begins, in the report's time zone.
	To      time.Time `json:"to"`              // When it ends.
	Zone    string    `json:"zone"`            // The time zone, such as Europe/Berlin.

	Total   ReportFigures  `json:"total"`             // The figures of the whole period.
	Earlier *ReportEarlier `json:"earlier,omitempty"` // The period that it is compared with.

	Step     Seconds         `json:"step"`     // The usual length of a point of the curve.
	Curve    []ReportPoint   `json:"curve"`    // The points in which something was counted, in order.
	Problems []ReportProblem `json:"problems"` // The service's problems in the period, in order.

	Breakdowns []ReportBreakdown `json:"breakdowns"`  // The viewers by country, network, device, form, edge and CDN, and the refusals by reason.
	Titles     []ReportTitle     `json:"titles"`      // The titles or series, in the requested order.
	TitleCount int               `json:"title_count"` // How many of those there are without a limit.
	Cost       ReportCost        `json:"cost"`        // What the CDNs have cost.

	Generated bool     `json:"generated,omitempty"` // The figures are made up, as in weir demo.
	Notes     []string `json:"notes,omitempty"`     // What limits the figures, and why some may be missing.
	Warnings  []string `json:"warnings,omitempty"`  // The faults of machines that limit them too. The print of one title leaves these out.
}

// ReportFigures are those of some viewers in some time.
type ReportFigures struct {
	Viewers   *int64     `json:"viewers"`           // The distinct viewers, or null if they are not known.
	Margin    float64    `json:"margin,omitempty"`  // The standard error of that number, as a share of it. Without one it is exact.
	Peak      int64      `json:"peak"`              // The most concurrent viewers.
	PeakAt    *time.Time `json:"peak_at,omitempty"` // The minute in which that was reached.
	Hours     float64    `json:"hours"`             // The hours that all viewers watched together.
	Starts    int64      `json:"starts"`            // The playbacks that began.
	Refusals  int64      `json:"refusals"`          // The playbacks that were refused.
	EdgeBytes int64      `json:"edge_bytes"`        // The bytes that the own edges sent to viewers.
	CDNBytes  int64      `json:"cdn_bytes"`         // The bytes that CDNs sent.
	Bitrate   *float64   `json:"bitrate"`           // All bytes over all watched time, in bits a second, or null without any time.

	Reporting     *int64   `json:"reporting"`      // The viewers whose players report. Stalls and errors rest on those alone. Null if that is not known.
	ReportedHours float64  `json:"reported_hours"` // The hours that they watched.
	Stalls        int64    `json:"stalls"`         // How often they stalled.
	Stalled       float64  `json:"stalled"`        // For how many seconds.
	StalledShare  *float64 `json:"stalled_share"`  // The stalled time as a share of their watched time, or null if no player reported.
	Errors        int64    `json:"errors"`         // How many errors they reported.

	StartTimes *StartTimes `json:"start_times"`        // The times to the first frame, or null if no player reported one.
	Reached    []int64     `json:"reached,omitempty"`  // For videos, how many playbacks ended in each tenth of their length.
	Finished   *float64    `json:"finished,omitempty"` // The share of those that ended in the last tenth.
	Progress   *float64    `json:"progress,omitempty"` // The mean share of a video that they reached.
}

// StartTimes are the times to the first frame that players have reported.
type StartTimes struct {
	Starts  int64        `json:"starts"`  // How many these figures rest on.
	Mean    float64      `json:"mean"`    // The mean, in seconds.
	Slow    float64      `json:"slow"`    // The share that took more than 2 seconds.
	Classes []StartClass `json:"classes"` // The distribution.
}

// A StartClass is the starts that took up to some time, and longer than those of the class before.
type StartClass struct {
	UpTo   *float64 `json:"up_to"`  // That time in seconds, or null for the slowest.
	Starts int64    `json:"starts"` // How many there were.
}

// ReportEarlier is an earlier period of the same length.
type ReportEarlier struct {
	From  time.Time     `json:"from"`  // When it begins.
	To    time.Time     `json:"to"`    // When it ends.
	Total ReportFigures `json:"total"` // Its figures.
	Curve []ReportPoint `json:"curve"` // Its curve.
}

// A ReportPoint is a step of the curve.
type ReportPoint struct {
	Start         time.Time `json:"start"`          // When it begins.
	Length        Seconds   `json:"length"`         // How long it is.
	Peak          int64     `json:"peak"`           // The most concurrent viewers.
	Hours         float64   `json:"hours"`          // The hours that they watched.
	Starts        int64     `json:"starts"`         // The playbacks that began.
	Refusals      int64     `json:"refusals"`       // The playbacks that were refused.
	ReportedHours float64   `json:"reported_hours"` // The hours of the viewers whose players report.
	StalledShare  *float64  `json:"stalled_share"`  // The share of that time in which they stalled, or null without any.
	EdgeBytes     int64     `json:"edge_bytes"`     // The bytes that the own edges sent.
	CDNBytes      int64     `json:"cdn_bytes"`      // The bytes that CDNs sent.
}

// A ReportProblem is a problem that the service had for some time.
type ReportProblem struct {
	From    time.Time `json:"from"`              // When it began.
	To      time.Time `json:"to"`                // When it ended, or when it was last seen.
	Code    string    `json:"code"`              // Its kind.
	Kind    string    `json:"kind,omitempty"`    // What had it: channel, video or machine. It is absent if that is the whole service, or many titles.
	Subject string    `json:"subject,omitempty"` // The name of that, or those of several machines.
	Text    string    `json:"text"`              // What it was.
}

// The values of [ReportProblem.Kind].
const (
	OfChannel = "channel"
	OfVideo   = "video"
	OfMachine = "machine"
)

// A ReportBreakdown divides the viewers.
type ReportBreakdown struct {
	By   string      `json:"by"`   // One of country, network, device, form, edge, cdn and reason.
	Rows []ReportRow `json:"rows"` // The rows, with the worst first.
}

// A ReportRow is the viewers who have one value.
type ReportRow struct {
	Value   string `json:"value"`             // The value. (other) stands for those that are not told apart or not known.
	Text    string `json:"text,omitempty"`    // The reason for a refusal in plain words, if weir has such. It may change in any release.
	Trouble string `json:"trouble,omitempty"` // How they did clearly worse than the others: stalls, slow_starts or refusals.
	ReportFigures
}

// A ReportTitle is a channel, a video or a series.
type ReportTitle struct {
	Name  string `json:"name"`  // The channel's name, /vod/NAME or /series/NAME.
	Title string `json:"title"` // What viewers know it as.
	ReportFigures
	Cost *float64 `json:"cost,omitempty"` // What its bytes from CDNs have cost, if they have prices.
}

// ReportCost is what the delivery has cost, by today's prices.
type ReportCost struct {
	Currency string    `json:"currency,omitempty"` // That of the prices.
	CDNs     []CDNCost `json:"cdns"`               // Each CDN that has sent anything.
	Total    *float64  `json:"total"`              // The cost of all, or null if one of them lacks a price.
	Saved    *float64  `json:"saved"`              // What the own edges' bytes would have cost at the cheapest CDN, or null without a price.
}

// A CDNCost is what one CDN has sent.
type CDNCost struct {
	CDN   string   `json:"cdn"`   // Its name.
	Bytes int64    `json:"bytes"` // What it has sent.
	Cost  *float64 `json:"cost"`  // What that has cost, or null if it has no price.
}

// Report returns the one that the parameters of getReport ask for.
func (c *Client) Report(ctx context.Context, parameters url.Values) (a Report, err error) {
	_, err = c.request(ctx, http.MethodGet, ReportPath+"?"+parameters.Encode(), nil, &a)
	return a, err
}
