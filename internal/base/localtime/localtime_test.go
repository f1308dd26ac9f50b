package localtime

import (
	"testing"
	"time"
	_ "time/tzdata"
)

func TestASkippedTimeIsLaterInEveryZone(t *testing.T) {
	f := func(name, layout, text, want string) {
		t.Helper()
		zone, err := time.LoadLocation(name)
		if err != nil {
			t.Fatal(err)
		}
		got, err := Parse(layout, text, zone)
		if err != nil || got.In(zone).Format(time.RFC3339) != want {
			t.Errorf("%s in %s is %v, %v; want %s", text, name, got, err, want)
		}
	}
	f("America/New_York", time.DateTime, "2027-03-14 01:59:59", "2027-03-14T01:59:59-05:00")
	f("America/New_York", time.DateTime, "2027-03-14 02:00:00", "2027-03-14T03:00:00-04:00")
	f("America/New_York", time.DateTime, "2027-03-14 03:00:00", "2027-03-14T03:00:00-04:00")
	f("America/Santiago", time.DateTime, "2026-09-06 00:30:00", "2026-09-06T01:30:00-03:00")
	f("Europe/Berlin", time.DateTime, "2027-03-28 02:30:00", "2027-03-28T03:30:00+02:00")
	f("Europe/London", time.DateTime, "2027-03-28 01:30:00", "2027-03-28T02:30:00+01:00")
	f("Atlantic/Azores", time.DateTime, "2027-03-28 00:30:00", "2027-03-28T01:30:00Z")
	f("Australia/Lord_Howe", time.DateTime, "2026-10-04 02:15:00", "2026-10-04T02:45:00+11:00")
	f("America/New_York", time.RFC3339, "2027-03-14T02:30:00Z", "2027-03-13T21:30:00-05:00")
}
