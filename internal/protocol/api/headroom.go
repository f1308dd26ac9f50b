package api

import (
	"context"
	"net/http"
	"net/url"
	"time"
)

// HeadroomPath is where a node says whether its service can carry an audience.
const HeadroomPath = "/api/v1/headroom"

// Headroom says whether the running service can carry some viewers of a channel.
type Headroom struct {
	Carries  bool              `json:"carries"`  // True if there is room for them at any bit rate that the feed may have, and no finding is a problem.
	Answer   string            `json:"answer"`   // Yes or no with the capacity, for people.
	Channel  string            `json:"channel"`  // The channel's name.
	Viewers  int64             `json:"viewers"`  // How many are expected at once.
	Capacity int64             `json:"capacity"` // How many the edges and CDNs carry at that bit rate. None of them is refused if one of several zones is lost.
	BitRate  int64             `json:"bit_rate"` // The bits a second that were counted for each viewer.
	Findings []HeadroomFinding `json:"findings"` // What the answer rests on, and what has no spare.
}

// The values of [HeadroomFinding.Status].
const (
	FindingOK      = "ok"
	FindingNote    = "note"
	FindingProblem = "problem"
	FindingUnknown = "unknown"
)

// A HeadroomFinding is the result of one check. A check may have several.
type HeadroomFinding struct {
	Check string `json:"check" enum:"room,bit-rate,quality,edges,zones,cdn,channel,origin,input,certificates,backup,service"` // What was checked.
	// A problem stops viewers. A note is a risk, such as a part without a spare.
	Status string   `json:"status" enum:"ok,note,problem,unknown"`
	Found  string   `json:"found"`            // What was found.
	Why    string   `json:"why,omitempty"`    // What that means for viewers, or how it was calculated.
	Advice string   `json:"advice,omitempty"` // What to do.
	Fix    []string `json:"fix,omitempty"`    // Commands for that, to run on an origin.
}

// A MachineEdge is what an edge reports of its limits.
type MachineEdge struct {
	Name     string `json:"name"`                // Its name in the cluster.
	Zone     string `json:"zone,omitempty"`      // Its zone.
	Host     string `json:"host,omitempty"`      // It is the same for the edges of one machine, until that restarts.
	Network  string `json:"network,omitempty"`   // It is the same for those of them that have the same interfaces.
	Ready    bool   `json:"ready"`               // True if it should receive traffic.
	Draining bool   `json:"draining,omitempty"`  // True if an operator has drained it, or it is stopping.
	NoOrigin bool   `json:"no_origin,omitempty"` // True if no origin responds to it.

	Lost []string `json:"lost,omitempty"` // The first 64 edges that its cluster has lost, without those that are excused.

	Bandwidth   int64   `json:"bandwidth,omitempty"` // Its overload.bandwidth in bits a second, if that is set.
	Uplink      int64   `json:"uplink,omitempty"`    // The speed of its uplink in bits a second, if it has detected that.
	Learned     bool    `json:"learned,omitempty"`   // True if it has learned that speed from its viewers' connections.
	Sent        int64   `json:"sent_bit_rate"`       // The bits a second that it sends, without what gives way to viewers.
	Load        float64 `json:"load"`                // The largest share of one of its limits that is in use, where 1 is the limit.
	Connections int     `json:"connections"`         // Its limits.connections, or its limit of open files if that is lower.
	Xtream      bool    `json:"xtream,omitempty"`    // True if IPTV apps can log in by the Xtream Codes API.

	ProcessorPercent int `json:"processor_percent,omitempty"` // Its overload.processor_percent.

	Entry        *EdgeEntry `json:"entry,omitempty"`         // How viewers come to it. It is absent just after its start.
	KeepsQuality bool       `json:"keeps_quality,omitempty"` // True if its quality.auto is off.

	MaxHeight int            `json:"max_height,omitempty"` // The cap of all titles, in lines.
	Caps      map[string]int `json:"caps,omitempty"`       // The caps of the first 64 channels that have one, in lines.
	CDNs      []EdgeCDN      `json:"cdns,omitempty"`       // The CDNs that are not switched off.

	Certificates  []EdgeCertificate `json:"certificates,omitempty"`   // The first to expire of those from files, and of those that weir orders.
	TLSProblem    string            `json:"tls_problem,omitempty"`    // Why a certificate that weir orders is missing, or is not renewed.
	NoCertificate bool              `json:"no_certificate,omitempty"` // True if one is missing or has expired.
}

// An EdgeEntry says where viewers' links lead, as one edge sees it.
type EdgeEntry struct {
	Name   string `json:"name,omitempty"`   // The host of the links. It is absent if they have the machine's address.
	HTTPS  bool   `json:"https,omitempty"`  // True if they use HTTPS.
	Public bool   `json:"public,omitempty"` // True if their host has an address of the internet.
	// What they lead to on the edge's machine: its own port, another program's, or its port without a certificate for them. It is absent if they lead elsewhere.
	Leads     string `json:"leads,omitempty" enum:"here,proxy,no_certificate"`
	Redirects bool   `json:"redirects,omitempty"` // True if the edge redirects viewers, and takes those of others.
	Balanced  bool   `json:"balanced,omitempty"`  // Its steering.balanced.
}

// The values of [EdgeEntry.Leads].
const (
	LeadsHere            = "here"
	LeadsToProxy         = "proxy"
	LeadsToNoCertificate = "no_certificate"
)

// An EdgeCDN is a CDN as one edge has found it.
type EdgeCDN struct {
	Name      string `json:"name"`                 // Its name.
	Ready     bool   `json:"ready"`                // True if it has passed the edge's check.
	Always    bool   `json:"always,omitempty"`     // True if it gets viewers also while the edge has room.
	NoHTTPS   bool   `json:"no_https,omitempty"`   // True if viewers come by HTTPS, and it has only HTTP.
	Regional  bool   `json:"regional,omitempty"`   // True if it gets only viewers in some countries.
	BytesLeft *int64 `json:"bytes_left,omitempty"` // What it may still send this month. It is absent if no limit ends its use.
}

// An EdgeCertificate is one that an edge shows to viewers.
type EdgeCertificate struct {
	Name    string    `json:"name"`              // The first name or address that it is for.
	Expires time.Time `json:"expires"`           // When it expires, or that of its issuer does.
	Ordered bool      `json:"ordered,omitempty"` // True if weir orders and renews it.
}

func headroomOperation() Operation {
	return Operation{ID: "getHeadroom", Route: "GET " + HeadroomPath, Summary: "Check whether the service can carry an audience",
		Allow: Private, Redact: Nothing, Audit: Silent, Forward: Nowhere,
		Description: "The node polls all others, and changes nothing. An edge without admin.origins has an origin respond. It may take 15 seconds.",
		Query: []Parameter{
			required("channel", "", "The channel's name."),
			required("viewers", "", "How many are expected at once, as in 500000, 500,000 or 500k."),
			optional("bitrate", "", "The mean bit rate of a viewer, as in 5Mbit/s. The default is that of the best rendition."),
			optional("mpegts", "", "The percentage of viewers who play endless MPEG-TS, which no CDN takes. The default is 33 with the Xtream Codes API, and else 0."),
			optional("ramp", "", "Within how long the viewers arrive, as in 2m. The default is 30s."),
		}, Responses: ok(Headroom{})}
}

// Headroom returns whether the service can carry the audience that the parameters channel, viewers, bitrate, mpegts and ramp describe.
func (c *Client) Headroom(ctx context.Context, query url.Values) (a Headroom, err error) {
	_, err = c.request(ctx, http.MethodGet, HeadroomPath+"?"+query.Encode(), nil, &a)
	return a, err
}
