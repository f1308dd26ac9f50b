package main

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"time"
)

const (
	subscribersPerChannel = 10
	channelsPerStation    = 4 // a quarter of the channels have an EPG
	programmesPerStation  = 48
)

// newPartner returns a server with a list of channels and their EPG. After /move, the list has new URLs.
func newPartner(channels int) *httptest.Server {
	var moves atomic.Int64
	mux := http.NewServeMux()
	mux.HandleFunc("/move", func(http.ResponseWriter, *http.Request) { moves.Add(1) })
	mux.HandleFunc("/list.m3u", func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintln(w, "#EXTM3U")
		for i := range channels {
			fmt.Fprintf(w, "#EXTINF:-1 tvg-id=\"station%d\" group-title=\"Group %d\",Channel %[1]d\nhttp://%[3]s/live/%d/%[1]d.m3u8\n", i, i%50, r.Host, moves.Load())
		}
	})
	mux.HandleFunc("/epg.xml", func(w http.ResponseWriter, _ *http.Request) {
		const layout = "20060102150405 -0700"
		first := time.Now().UTC().Truncate(time.Hour)
		fmt.Fprintln(w, "<tv>")
		for i := range (channels + channelsPerStation - 1) / channelsPerStation {
			fmt.Fprintf(w, "<channel id=\"station%d\"><display-name>Station %[1]d</display-name></channel>\n", i)
			for hour := range programmesPerStation {
				start := first.Add(time.Duration(hour) * time.Hour)
				fmt.Fprintf(w, "<programme channel=\"station%d\" start=%q stop=%q><title>Show %d</title><desc>What happens in hour %d.</desc></programme>\n",
					i, start.Format(layout), start.Add(time.Hour).Format(layout), i+hour, hour)
			}
		}
		fmt.Fprintln(w, "</tv>")
	})
	return httptest.NewServer(mux)
}

// subscribersCSV returns the file from which the subscribers of a service with so many channels are imported.
func subscribersCSV(channels int) []byte {
	csv := bytes.NewBufferString("username,password,expires,packages,external_id\n")
	for i := range channels * subscribersPerChannel {
		fmt.Fprintf(csv, "user%d,secret-of-%[1]d,2099-01-31,%s,%[1]d\n", i, []string{"full", "basic"}[i%2])
	}
	return csv.Bytes()
}
