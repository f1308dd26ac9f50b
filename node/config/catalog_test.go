package config

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"
)

func readCatalogConfig(text string) (*Origin, error) {
	c, s := DefaultOrigin(), newSource("origin.yaml")
	s.root = reflect.TypeFor[Origin]()
	decode([]byte(text), c, s)
	c.checkCatalog(s)
	if err := s.err(); err != nil {
		return nil, err
	}
	return c, nil
}

// A weekly programme stays at its time of day when the clocks change.
func TestConfiguredProgrammesKeepToTheirZone(t *testing.T) {
	c, err := readCatalogConfig(`
catalog: {time_zone: Europe/Berlin}
channels:
  news:
    description: |
      Two
      lines
    programmes:
      - {title: Night, start: 23:30, length: 1h, days: [fri, sat, sun]}
      - {title: Once, start: 2026-10-25 12:00, length: 1h}
      - {title: Over, start: 2026-10-01T12:00:00Z, length: 1h}
`)
	if err != nil {
		t.Fatal(err)
	}
	news, from := c.Channels.Named["news"], time.Date(2026, 10, 23, 22, 15, 0, 0, time.UTC)
	var got []string
	for _, p := range news.Guide(from, from.AddDate(0, 0, 5), c.Catalog.Zone()) {
		got = append(got, p.Title+p.Start.UTC().Format(" 2 15:04"))
	}
	if want := "[Once 25 11:00 Night 23 21:30 Night 24 21:30 Night 25 22:30]"; fmt.Sprint(got) != want || news.Description != "Two\nlines" {
		t.Errorf("got %v and %q, want %s", got, news.Description, want)
	}
}

func TestWrongListingsNameTheirKey(t *testing.T) {
	f := func(text, want string) {
		t.Helper()
		if _, err := readCatalogConfig(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	f("catalog: {time_zone: Berlin}", "catalog.time_zone")
	f("catalog: {films: [{name: a}, {name: a}]}", "catalog.films[1]")
	f("catalog: {films: [{title: A}]}", "catalog.films[0]")
	f("catalog: {films: [{name: a, poster: a.jpg}]}", "not the URL of an image")
	f("channels: {defaults: {title: All}}", "belong to one channel")
	f("channels: {news: {logo: news.png}}", `channels.news: "news.png" is not the URL`)
	f("channels: {news: {programmes: [{title: A, start: 8pm, length: 1h}]}}", "channels.news.programmes[0].start")
	f("channels: {news: {programmes: [{title: A, start: 20:00}]}}", "needs title, start and length")
	f("channels: {news: {programmes: [{title: A, start: 2026-10-25 12:00, length: 1h, days: mon}]}}", "contradicts start")
}
