package api

// Health is what weir has measured of a live input, and what it has repaired. Counts are totals since the channel started.
type Health struct {
	Rate             int64            `json:"rate"`                 // The bit rate of the last 5 seconds. It is 0 if nothing arrives.
	PCRJitter        Seconds          `json:"pcr_jitter,omitempty"` // The PCR jitter of the last 5 seconds, from peak to peak, if it is measured.
	Errors           map[string]int64 `json:"errors"`               // The errors by the indicators of ETSI TR 101 290: sync, pat, continuity, pmt, pid, transport and crc.
	Packets          int64            `json:"packets"`              // The transport packets of the programme that arrived.
	LostPackets      int64            `json:"lost_packets"`         // The packets that were lost at least, by the continuity counters.
	ScrambledPackets int64            `json:"scrambled_packets"`    // The packets that were scrambled.
	LostDatagrams    int64            `json:"lost_datagrams"`       // The datagrams of the whole multiplex that were lost.
	LateDatagrams    int64            `json:"late_datagrams"`       // The datagrams of the whole multiplex that arrived too late.
	SilenceAdded     Seconds          `json:"silence_added"`        // The silence that weir inserted into gaps of the audio.
	AudioDropped     Seconds          `json:"audio_dropped"`        // The audio that weir dropped to keep it in sync.
	Changes          int              `json:"changes"`              // How often the source's format or timeline has changed.
}
