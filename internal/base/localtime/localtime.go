// Package localtime turns the times that people write into instants.
//
// It promises that a time which the start of summer time skips is as much later as the clocks jump, in every zone.
// Package time makes it earlier west of Greenwich, where it falls on a time that exists.
package localtime

import "time"

// In returns the instant at which the clocks of a zone show the date and time that shown has in UTC. skipped reports
// that they never do.
func In(shown time.Time, zone *time.Location) (t time.Time, skipped bool) {
	shown = shown.UTC()
	t = time.Date(shown.Year(), shown.Month(), shown.Day(), shown.Hour(), shown.Minute(), shown.Second(), shown.Nanosecond(), zone)
	_, offset := t.Zone()
	early := shown.Sub(t) - time.Duration(offset)*time.Second
	return t.Add(max(0, early)), early != 0
}

// Parse is [time.ParseInLocation] by that rule.
func Parse(layout, text string, zone *time.Location) (time.Time, error) {
	t, err := time.ParseInLocation(layout, text, zone)
	if err != nil {
		return t, err
	}
	shown, _ := time.ParseInLocation(layout, text, time.UTC) // the zone changes nothing about errors
	elsewhere, _ := time.ParseInLocation(layout, text, time.FixedZone("", 1))
	if !elsewhere.Equal(shown) { // or else the text has its own offset
		t, _ = In(shown, zone)
	}
	return t, nil
}
