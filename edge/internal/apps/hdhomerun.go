package apps

import (
	"cmp"
	"context"
	"fmt"
	"hash/crc32"
	"regexp"
	"strconv"

	"weir/internal/web"
)

var tunerPath = regexp.MustCompile(`^(/[st]/[^/]+)?/(discover|lineup|lineup_status)\.json$`)

// anyTuners is the number of tuners for a viewer whose streams are not limited.
const anyTuners = 16

// serveTuner responds with a document by which Jellyfin and Plex take the edge for an HDHomeRun tuner.
func (s *Server) serveTuner(ctx context.Context, req *web.Request) (*web.Response, error) {
	m, browsing := tunerPath.FindStringSubmatch(req.Path), req.Clone()
	browsing.Path, browsing.Sent = m[1]+firstPage, ""
	v, err := s.opts.Edge.Admit(ctx, browsing)
	if err != nil {
		return nil, err
	}
	switch base := v.Site + v.Prefix; m[2] {
	case "discover":
		return jsonResponse(object{"FriendlyName": "weir", "Manufacturer": "weir", "ModelNumber": "HDTC-2US", "FirmwareName": "hdhomeruntc_atsc",
			"FirmwareVersion": "20200101", "DeviceID": fmt.Sprintf("%08X", crc32.ChecksumIEEE([]byte(base+v.Query))), "DeviceAuth": "weir",
			"BaseURL": base, "LineupURL": base + "/lineup.json" + v.Query, "TunerCount": cmp.Or(v.Streams, anyTuners)})
	case "lineup_status":
		return jsonResponse(object{"ScanInProgress": 0, "ScanPossible": 0, "Source": "Cable", "SourceList": []string{"Cable"}})
	}
	l, err := s.opts.Lineups.Get(ctx)
	if err != nil {
		return nil, err
	}
	type channel struct{ GuideNumber, GuideName, URL string }
	all, taken := []channel{}, map[int]bool{0: true}
	for _, e := range v.opened(l.Channels, nil) {
		number := e.Number
		if taken[number] { // media servers know a channel by its number
			number = e.ID
		}
		for taken[number] {
			number++
		}
		path := e.Dir + "index.ts"
		if e.Encrypted {
			path = e.AppPlaylist("")
		}
		all, taken[number] = append(all, channel{strconv.Itoa(number), e.Title, v.Site + v.Prefix + path + v.Query}), true
	}
	return jsonResponse(all)
}
