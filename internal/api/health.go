package api

// Health is what weir has measured of the programme that an [Input] delivers, and what it has repaired. Counts are
// totals since the channel started.
type Health struct {
	Rate      int64   `json:"rate"`                 // bits a second, lately; 0: nothing arrives
	PCRJitter Seconds `json:"pcr_jitter,omitempty"` // lately, from peak to peak; 0: not measured
	// Errors are by the indicators of ETSI TR 101 290: sync, pat, continuity, pmt, pid, transport and crc.
	Errors           map[string]int64 `json:"errors"`
	Packets          int64            `json:"packets"`      // of 188 bytes, that arrived
	LostPackets      int64            `json:"lost_packets"` // at least, by the continuity counters
	ScrambledPackets int64            `json:"scrambled_packets"`
	LostDatagrams    int64            `json:"lost_datagrams"`
	LateDatagrams    int64            `json:"late_datagrams"`
	SilenceAdded     Seconds          `json:"silence_added"`
	AudioDropped     Seconds          `json:"audio_dropped"`
	Changes          int              `json:"changes"` // of its format or timeline
}
