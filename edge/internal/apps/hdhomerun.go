package apps

import (
	"cmp"
	"context"
	"encoding/xml"
	"fmt"
	"hash/crc32"
	"net/http"
	"regexp"

	"weir/internal/protocol/lineup"
	"weir/internal/transport/web"
)

const (
	devicePath   = "/device.xml"
	scanPath     = "/lineup.post"
	channelsPath = "/channels.m3u"
)

var tunerPath = regexp.MustCompile(`^(/[st]/[^/]+)?(/(?:(?:discover|lineup|lineup_status)\.json|device\.xml|lineup\.post|channels\.m3u))$`)

const tunerModel = "HDTC-2US"

// anyTuners is the number of tuners for a viewer whose streams are not limited.
const anyTuners = 16

// serveTuner responds with a document by which Jellyfin and Plex take the edge for an HDHomeRun or M3U tuner.
func (s *Server) serveTuner(ctx context.Context, req *web.Request) (*web.Response, error) {
	m, browsing := tunerPath.FindStringSubmatch(req.Path), req.Clone()
	browsing.Path, browsing.Sent = m[1]+firstPage, ""
	browsing.Method, browsing.Body = http.MethodGet, nil
	v, err := s.opts.Edge.Admit(ctx, browsing)
	if err != nil {
		return nil, err
	}
	base := v.Site + v.Prefix
	id := crc32.ChecksumIEEE([]byte(base + v.Query))
	switch m[2] {
	case devicePath:
		return describeDevice(base, id)
	case scanPath: // the lineup is always current
		return web.NewResponse(http.StatusOK, web.Bytes(nil), "Cache-Control", "no-store"), nil
	case "/discover.json":
		return jsonResponse(object{"FriendlyName": "weir", "Manufacturer": "weir", "ModelNumber": tunerModel, "FirmwareName": "hdhomeruntc_atsc",
			"FirmwareVersion": "20200101", "DeviceID": fmt.Sprintf("%08X", id), "DeviceAuth": "weir",
			"BaseURL": base, "LineupURL": base + "/lineup.json" + v.Query, "TunerCount": cmp.Or(v.Streams, anyTuners)})
	case "/lineup_status.json":
		return jsonResponse(object{"ScanInProgress": 0, "ScanPossible": 0, "Source": "Cable", "SourceList": []string{"Cable"}})
	}
	l, err := s.opts.Lineups.Get(ctx)
	if err != nil {
		return nil, err
	}
	if m[2] == channelsPath {
		return s.channelList(ctx, req, v, l)
	}
	return tunerLineup(v, l)
}

// describeDevice responds with the tuner's description for UPnP.
func describeDevice(base string, id uint32) (*web.Response, error) {
	text, err := xml.Marshal(struct {
		XMLName      xml.Name `xml:"urn:schemas-upnp-org:device-1-0 root"`
		Major        int      `xml:"specVersion>major"`
		Minor        int      `xml:"specVersion>minor"`
		Base         string   `xml:"URLBase"`
		Type         string   `xml:"device>deviceType"`
		Name         string   `xml:"device>friendlyName"`
		Manufacturer string   `xml:"device>manufacturer"`
		ModelName    string   `xml:"device>modelName"`
		ModelNumber  string   `xml:"device>modelNumber"`
		Serial       string   `xml:"device>serialNumber"`
		UDN          string   `xml:"device>UDN"`
	}{Major: 1, Base: base, Type: "urn:schemas-upnp-org:device:MediaServer:1", Name: "weir", Manufacturer: "weir",
		ModelName: tunerModel, ModelNumber: tunerModel, Serial: fmt.Sprintf("%08X", id), UDN: fmt.Sprintf("uuid:%08X", id)})
	if err != nil {
		return nil, err
	}
	return web.NewResponse(http.StatusOK, web.Bytes(append([]byte(xml.Header), text...)),
		"Content-Type", "application/xml; charset=utf-8", "Cache-Control", "no-store", "X-Content-Type-Options", "nosniff"), nil
}

// tunerLineup responds with the viewer's channels.
func tunerLineup(v *Viewer, l *lineup.Lineup) (*web.Response, error) {
	type channel struct{ GuideNumber, GuideName, URL string }
	all := []channel{}
	for _, e := range v.opened(l.Channels, nil) {
		path := e.Dir + "index.ts"
		if e.Encrypted {
			path = e.AppPlaylist("")
		}
		all = append(all, channel{e.Tuner, e.Title, v.Site + v.Prefix + path + v.Query})
	}
	return jsonResponse(all)
}
