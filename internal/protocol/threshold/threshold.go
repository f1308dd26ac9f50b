// Package threshold has the loads at which the controllers of an edge act, and by which an origin plans an event.
//
// Each controller has its own timing, and reads only its loads here. A test compares this table with the one in
// docs/reference/load.md.
package threshold

const (
	// Load shedding. Shares of the edge's fullest limit: bandwidth, CPU, requests, fetches, waiting viewers or memory.
	PrefetchStops    = 0.70 // The edge stops prefetching, unless only bandwidth or CPU are short.
	PrefetchResumes  = 0.60 // Below this, it prefetches again.
	RefuseRecordings = 0.80 // It refuses EPGs, images and new viewers of videos and catch-up.
	AdmitRecordings  = 0.70 // Below this, it admits them again.
	RefuseNewViewers = 0.90 // It refuses all new viewers.
	AdmitNewViewers  = 0.80 // Below this, it admits them again.
	AdmitForOverflow = 0.98 // Below this, it admits new viewers of channels all the same, while the overflow makes room.
	RefuseSegments   = 1.10 // After 5 s it refuses segments too, so that players step down.
	AdmitSegments    = 1.00 // Below this, it sends segments again.
	RefuseAll        = 1.30 // After 5 s it refuses all requests.
	AdmitPlaylists   = 1.20 // Below this, it sends playlists again.
	EndPauses        = 0.95 // At this share of its requests or memory, it disconnects paused viewers.
	PaceNewViewers   = 0.50 // Below this share of its CPU, it no longer paces new viewers after an overload.
	FillLink         = 0.85 // Lists, EPGs and what players read ahead fill the bandwidth up to this.
	QuietLink        = 0.30 // Below this share of the bandwidth, short responses do not give way.

	// Steering and redirects. Shares of the capacity that an edge announces to the others.
	EdgeRoomy   = 0.50 // Below this, an edge keeps the viewers of its zone, and those in other zones return.
	SitesNeeded = 0.70 // The edge needs every site of the other edges, and warns of those that it cannot reach.
	EdgeAmple   = 0.80 // Below this, an edge has room for the viewers of others. A full one sheds viewers down to this.
	EdgeFull    = 0.90 // An edge is full, and viewers are steered away from it.

	// CDN overflow. Shares of what the edge can carry.
	CDNReturn   = 0.60 // Viewers return from a CDN until they fill this.
	CDNOverflow = 0.70 // Starting viewers go to a CDN, unless another edge is below this.
	CDNMove     = 0.75 // Running viewers go there too.
	CDNUrgent   = 0.85 // Room at another edge no longer keeps viewers from a CDN. VLC goes to autoscaled edges too.

	// Quality. Shares of the bandwidth.
	QualitySurge  = 0.60 // During a surge the edge lowers quality, unless a CDN has room or another edge is below this.
	QualityGrowth = 0.72 // While the audience grows it takes two steps at once, unless a CDN or another edge has room.
	QualityLower  = 0.75 // Otherwise it takes one step. Quality returns for as many viewers as fit below this.
	QualityHurry  = 0.82 // It lowers quality twice as fast.
	QualityFull   = 0.90 // After 6 s it lowers quality even if there is room elsewhere.

	// Planning. Shares of the edge's limits.
	Planned    = 0.70 // Edges are planned for this. Up to it, viewers get the best quality.
	WarnOfLoad = 0.75 // The edge warns that it is near the limit.
)
