package config

import "testing"

// Parts that no segment can hold, and a patience that no player has, are told before viewers
// find out.
func TestLowLatencyIsChecked(t *testing.T) {
	f := func(text string, want ...string) { t.Helper(); originSays(t, text, "", want...) }
	f("channels: {defaults: {low_latency: false}, news: {part_target: 500ms, low_latency: true}, sport: {block_for: 1s}}\n")
	f("channels: {defaults: {target_duration: 2s, part_target: 2s, block_for: 6s}}\n")
	f("channels: {news: {part_target: 100ms, block_for: 3m}, sport: {part_target: 5s, block_for: 0s}}\n")
	f("channels: {news: {part_target: 99ms}}\n", "origin.yaml:1: channels.news.part_target: 99ms: allowed are 0s", "100ms to 5s")
	f("channels: {news: {part_target: -1ms}}\n", "channels.news.part_target: -1ms is out of range")
	f("channels: {news: {part_target: 6s}}\n", "channels.news.part_target: 6s is out of range", "5s")
	f("channels: {news: {target_duration: 1s, part_target: 2s}}\n", "channels.news.part_target: 2s contradicts target_duration 1s")
	f("channels: {news: {low_latency: false, part_target: 1s}}\n", "channels.news.part_target", "does nothing", "channels.news.low_latency is false")
	f("channels: {news: {target_duration: 2s, block_for: 7s}}\n", "channels.news.block_for: 7s is more than three times target_duration 2s", "up to 6s")
	f("channels: {news: {block_for: 500ms}}\n", "channels.news.block_for: 500ms is less than a segment takes")
	f("channels: {news: {block_for: 181s}}\n", "channels.news.block_for: 3m1s is out of range", "3m")
	f("channels: {news: {block_for: -1s}}\n", "channels.news.block_for: -1s is out of range")
	f("channels: {news: {low_latency: always}}\n", "channels.news.low_latency", "neither true nor false")
}
