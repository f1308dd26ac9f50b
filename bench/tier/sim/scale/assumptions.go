package scale

import (
	"fmt"
	"strings"
)

// assumptions says what is real in a run of [Match], and what the models assume.
func (r *Result) assumptions() []string {
	var bitrates []string
	for _, v := range r.variants() {
		bitrates = append(bitrates, megabits(v.bitrate))
	}
	return []string{
		"weir's own code at the edges: caches, prefetching, ownership, peers, the choice of origin, load shedding, redirects with their health checks, steering, gossip, the copy of subscribers, " +
			"logins, Home, profiles, the Xtream Codes API with its lists and EPG, endless MPEG-TS, the lowering of quality, and the overflow to autoscaled edges and a CDN with its checks and signatures. " +
			"At the origins: ingest, packaging, MPEG-TS, the pair, the directory, placement, the catalogue, and the store of profiles, playbacks and last playbacks. " +
			"They have their default settings, except for overload.bandwidth, a smaller cache and no ramp at the start.",
		"Not run: sockets, HTTP, TLS, disks, FFmpeg, the origins' registry of subscribers, logins by code, limits on concurrent streams, encryption, the app's files and images, " +
			"and steering by stalls. The census and its history run apart from the match. All edges share one copy of the subscribers, so its requests to origins are not counted. " +
			"Gossip has no delay, compression or encryption, and an edge receives each message about a member only once. An edge renews its steering table once a second. " +
			"An edge counts the first segments of new viewers as load, which a real one partly leaves out. Links lose no packets and have no queues. Memory is not modelled.",
		fmt.Sprintf("Media: each channel has variants of %s, audio included, with segments of %v and without low latency. Each byte of a segment of the highest stands for %.0f. "+
			"The nth channel has 1/n of the viewers of the first. One encoder pushes the match to both origins of its pair. The publisher of any other channel switches to another origin at once.",
			strings.Join(bitrates, ", "), segmentDuration, r.scales[0]),
		fmt.Sprintf("Links: the transfers of a machine share its outgoing link evenly, of which %.0f %% is payload. Round trips take %v within a zone, %v between zones "+
			"and %v to a viewer, whose line has %g Mbit/s. These four are assumptions, not measurements. A viewer's connection takes a round trip each for TCP and TLS, "+
			"and more for slow start. The links between zones have no limit.", 100*payload, r.LocalTrip, r.ZoneTrip, r.ViewerTrip, r.Line/1e6),
		fmt.Sprintf("CPU time, as assumed for the steps in docs/internals/performance: %.2f s a gigabyte (README.md, for slow viewers), %.0f µs a request (README.md), %.0f µs a new connection with its token "+
			"(connections.md), %.0f µs a request between machines (edges.md).", cpuPerByte*1e9, cpuPerRequest*1e6, cpuPerHandshake*1e6, cpuPerPeerRequest*1e6),
		fmt.Sprintf("CPU time of an arrival, as measured for 500 channels: %g ms a login or another request of an IPTV app, %g ms for Home (and an assumed half of that for its personal rows), %g ms an EPG, and %.2f ms at an origin for each row of the database. "+
			"The first list of a mix of packages costs each edge %v more, and its first EPG %v. Subscribers have %d mixes. A list stands for %g kB, and an EPG for %g MB, which gets the bandwidth that media leave, and does not share the viewer's line.",
			cpuPerLogin*1e3, cpuPerHome*1e3, cpuPerEPG*1e3, cpuPerRow*1e3, firstListCPU, firstEPGCPU, 1<<addOns, r.ListBytes/1e3, r.EPGBytes/1e6),
		fmt.Sprintf("The database is in memory and in no zone. Each origin has %d connections for profiles and playbacks. A query takes %v and %v more for each row, and a transaction %d queries. "+
			"A dead database drops all packets.", profileConnections, queryTime, rowTime, queriesOfTransaction),
		fmt.Sprintf("The history: each viewer starts in the measured minute, stays at one edge, and sends no CMCD. They are in 26 countries, and %d share a network. "+
			"The disks are in memory. Beside its row, a shard of last playbacks costs an origin %.0f ns for each byte that it reads, and %.0f ns for each that it rewrites. Each playback costs it %.0f µs. "+
			"The table of those is empty at kick-off, and no operator lists subscribers.", viewersOfNetwork, cpuPerReadByte*1e9, cpuPerRewrittenByte*1e9, cpuPerLastPlayback*1e6),
		fmt.Sprintf("The CDN has %d sites, no limit of bandwidth, and the viewers' round trip. Each site checks signatures, pulls each segment once from a real edge, and tries another edge after %v without a response.",
			cdnSites, cdnTimeout),
		fmt.Sprintf("Autoscaled edges are not in DNS, and stop at a fixed time after their drain. A probe of one takes %v. A player keeps its connection to the last one that has sent it a segment.", r.ZoneTrip),
		fmt.Sprintf("Viewers: a modelled player stands for %d, on the link, on the processor and in the load that the edge measures. Each of them makes their own real requests about profiles, "+
			"also at each return to Home, and has their own playback taken to the origins every five minutes. Real ones do both less often. A player makes its own requests until an edge has admitted it, while the edge moves viewers to the CDN, and for endless MPEG-TS. "+
			"Otherwise one real request answers the edge's players who want the same URL within %v. While an edge is alive and announces less than %d %% load, "+
			"one in %d steering requests is real. The edges answered %s real requests.", r.Party, cohortSpan, strainedLoad, steeringSample, count(float64(r.Real))),
		fmt.Sprintf("Start-up lasts from the first request of an arrival to the first whole segment, without any time for choosing. DNS sends a viewer to any edge. Half of the apps log in, and the others have their link. "+
			"An app loads Home with its personal rows, its profiles, the multivariant playlist and the steering manifest, and plays from %d segments before the end. "+
			"A stock player first moves to the edge that the manifest names, and weir's does so after its first segment. "+
			"A player stalls when its buffer is empty, and leaves after %g hours on average for a new one to arrive.", holdBack, r.Stay.Hours()),
		fmt.Sprintf("The app starts with the middle variant, and then chooses as hls.js does. It switches up to a variant that needs at most %.0f %% of its measured throughput, "+
			"and down from one that needs more than %.0f %%. It abandons a download for a lower variant if the buffer would end first. weir's player also stays below the ceiling that an edge states.",
			100*upShare, 100*downShare),
		fmt.Sprintf("A request fails by an error or after %v without a response. The player retries once, at the next edge of its steering manifest or else at another "+
			"address from DNS, which drops a lost edge after %v. If that fails too, the request counts as not served, and the player goes on after %v.",
			playerTimeout, dnsLag, errorPause),
		fmt.Sprintf("A stock player does only that. weir's player also suspects an edge that is silent for %.0f %% of its buffer, and asks it for the time. Without a response it asks "+
			"the other edges of its manifest for the playlist, and moves to the first that serves it. These requests are not counted. It has the same buffer as the stock player. "+
			"At its start it obeys Retry-After, and repeats a GET that hangs after %v, at an edge that it remembers if the device has been used before. "+
			"If the CDN has not responded after %v, it takes its segments from its edge for %v. The real one also repeats a segment that is so late at the edge itself.", 100*patienceShare, startPatience, cdnPatience, bypassFor),
		fmt.Sprintf("%.0f %% of the viewers use IPTV apps. Those log in, load two lists, play, and then load the EPG. Half of them play endless MPEG-TS, and the others the highest variant of HLS in MPEG-TS. "+
			"They follow redirects, but know no steering and choose no variant. They are assumed to open the channel again at the service's address after %v of silence, which mpv and VLC by themselves do not.",
			100*r.IPTV, playerTimeout),
	}
}
