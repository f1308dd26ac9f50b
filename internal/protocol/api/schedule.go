package api

import (
	"context"
	"net/http"
	"net/url"
	"time"
)

// SchedulesPath lists the scheduled channels. A channel's name follows it.
const SchedulesPath = "/api/v1/schedules"

// A Schedule says what a scheduled channel plays.
type Schedule struct {
	Now      *Airing   `json:"now,omitempty"`      // What is on air. It is absent while the channel is off the air.
	Next     []Airing  `json:"next"`               // What follows.
	Changes  time.Time `json:"changes,omitzero"`   // When a changed schedule or programme takes effect, if one is waiting.
	Warnings []string  `json:"warnings,omitempty"` // What cannot be played as scheduled.
}

// An Airing is one showing of a video or an asset.
type Airing struct {
	Programme string    `json:"programme"` // The name of the title or asset.
	Start     time.Time `json:"start"`     // When it starts.
	End       time.Time `json:"end"`       // When it ends.
}

// A ScheduleRequest makes a scheduled channel, or replaces its settings. A setting that is left out is taken from the
// config file of the origin that receives the request, and stored, so that all origins air the same.
type ScheduleRequest struct {
	// Schedule has an entry for each programme: "sintel" repeats in its order, "20:15 sintel" starts daily at that time,
	// and "2027-12-31 23:00 sintel" starts once.
	Schedule        []string `json:"schedule"`
	TimeZone        *string  `json:"time_zone,omitempty"`        // The time zone of the entries' times, as Europe/Berlin.
	SegmentDuration *Seconds `json:"segment_duration,omitempty"` // The longest segments that a programme may have, in whole seconds up to 30; after a change viewers have to reload.
	Window          *Seconds `json:"window,omitempty"`           // How much a playlist lists at least.
	Retention       *Seconds `json:"retention,omitempty"`        // How long segments can be fetched after that.
	DVR             *Seconds `json:"dvr,omitempty"`              // How far back viewers can go.
	// Version is that of the schedule which the request replaces, or "0" if there must be none. With any other the
	// response is 409 changed. Without it the request replaces any version.
	Version string `json:"version,omitempty"`

	Confirmed bool `json:"-"` // as [IsConfirmed]
}

// A ScheduledChannel is the settings of a channel that is made of videos and assets.
type ScheduledChannel struct {
	Name            string   `json:"channel"`                // The channel's name.
	Source          string   `json:"source" enum:"api,file"` // It is file if a config file has it and the API cannot change it.
	Version         string   `json:"version,omitempty"`      // It differs after each change; absent if a config file has it.
	Entries         int      `json:"entries"`                // How many entries the schedule has.
	Schedule        []string `json:"schedule,omitzero"`      // The entries, as in a request; absent in a list.
	TimeZone        string   `json:"time_zone"`              // The time zone of the entries' times.
	SegmentDuration Seconds  `json:"segment_duration"`       // The longest segments that a programme may have.
	Window          Seconds  `json:"window"`                 // How much a playlist lists at least.
	Retention       Seconds  `json:"retention"`              // How long segments can be fetched after that.
	DVR             Seconds  `json:"dvr"`                    // How far back viewers can go.
	Status          Schedule `json:"status"`                 // What airs now and next.

	// The channel's title in the catalogue.
	Title string `json:"title,omitempty"`
	// The titles that apps show for the names in its entries and its status. A name that no video or asset has is missing.
	Titles map[string]string `json:"titles"`
	// The titles of the entries that are series, by name.
	Series map[string]string `json:"series,omitempty"`
}

// ScheduledChannels is a list of scheduled channels.
type ScheduledChannels struct {
	Schedules []ScheduledChannel `json:"schedules"` // The scheduled channels, by name.
	Total     int                `json:"total"`     // How many match, on all pages.
}

// A RemovedSchedule confirms that a scheduled channel was removed.
type RemovedSchedule struct {
	Removed string `json:"removed"` // Its name.
}

// NoSchedule returns the error for a channel that has no schedule.
func NoSchedule(channel string) error {
	return Errorf(http.StatusNotFound, "no_such_schedule", "there is no scheduled channel %.80q", channel)
}

func schedulePath(channel string) string { return SchedulesPath + "/" + url.PathEscape(channel) }

// Schedules returns the scheduled channels, without their entries.
func (c *Client) Schedules(ctx context.Context) (a ScheduledChannels, err error) {
	_, err = c.request(ctx, http.MethodGet, SchedulesPath, nil, &a)
	return a, err
}

// Schedule returns a scheduled channel.
func (c *Client) Schedule(ctx context.Context, channel string) (a ScheduledChannel, err error) {
	_, err = c.request(ctx, http.MethodGet, schedulePath(channel), nil, &a)
	return a, err
}

// SetSchedule makes a scheduled channel, or replaces its settings.
func (c *Client) SetSchedule(ctx context.Context, channel string, r ScheduleRequest) (a ScheduledChannel, err error) {
	_, err = c.request(ctx, http.MethodPut, schedulePath(channel), r, &a)
	return a, err
}

// RemoveSchedule takes a scheduled channel off the air, and deletes its settings.
func (c *Client) RemoveSchedule(ctx context.Context, channel string) error {
	_, err := c.request(ctx, http.MethodDelete, schedulePath(channel), nil, nil)
	return err
}
