package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func loadSchedule(t *testing.T, channels string) (*Origin, error) {
	t.Helper()
	dir := t.TempDir()
	file := filepath.Join(dir, "origin.yaml")
	if err := os.WriteFile(file, []byte("store: {dir: "+dir+"}\ncatalog: {time_zone: Asia/Tokyo}\nchannels:\n"+channels), 0o600); err != nil {
		t.Fatal(err)
	}
	c, _, err := LoadOrigin(file)
	return c, err
}

func TestASchedulesDefaultsAndItsReload(t *testing.T) {
	old, err := loadSchedule(t, "  tv:\n    schedule:\n      - 1984\n      - 8:00 news\n  loop: {schedule: sintel, time_zone: UTC, segment_duration: 10s}\n  news: {}\n")
	if err != nil {
		t.Fatal(err)
	}
	all := old.Scheduled()
	if tv, loop := all["tv"], all["loop"]; len(all) != 2 || tv.Zone != "Asia/Tokyo" || tv.Segment != 6*time.Second || tv.Schedule[0].Programme != "1984" ||
		tv.Schedule[1].Time != "08:00:00" || loop.Zone != "UTC" || loop.Segment != 10*time.Second || tv.Check() != nil {
		t.Errorf("%+v", all)
	}
	next, err := loadSchedule(t, "  tv: {schedule: [spring]}\n  news: {schedule: [news]}\n")
	if err != nil {
		t.Fatal(err)
	}
	if all := Live(old, next).Scheduled(); len(all) != 2 || all["tv"].Schedule[0].Programme != "spring" || len(all["news"].Schedule) != 1 {
		t.Errorf("after a reload: %+v", all)
	}
}

func TestAWrongScheduleIsRefusedWithItsLine(t *testing.T) {
	f := func(channels string, want ...string) {
		t.Helper()
		_, err := loadSchedule(t, channels)
		for _, w := range want {
			if err == nil || !strings.Contains(err.Error(), w) {
				t.Errorf("%q: %v, want %q", channels, err, w)
			}
		}
	}
	f("  tv:\n    schedule:\n      - a\n      - 25:00 b\n", ":7", "channels.tv.schedule[1]", "no time of day")
	f("  tv: {schedule: film.mkv}\n", ":4", "is no entry")
	f("  tv: {schedule: [20:00 a, 20:00:00 b]}\n", "a has that time already")
	f("  tv: {schedule: [a], input: test}\n", "contradicts input")
	f("  tv: {schedule: [a], watermark: true}\n", "channels.tv.watermark", "mark another channel")
	f("  tv: {schedule: [a], on_air: false}\n", "delete the schedule")
	f("  tv: {schedule: [a], time_zone: Berlin}\n", "Europe/Berlin")
	f("  tv: {schedule: [a], segment_duration: 1500ms}\n", "whole seconds")
	f("  defaults: {schedule: [a]}\n", "belongs to one channel")
}
