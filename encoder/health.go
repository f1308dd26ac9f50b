package encoder

import "weir/internal/format/mpegts"

// Measured reports whether weir has read a transport stream of the input. It reads none of a file, a slate or a test
// pattern.
func (s *InputStatus) Measured() bool { return s.Health != mpegts.Report{} }

// Errors returns the input's errors by their indicator of ETSI TR 101 290, as the API and the metrics name them.
func (s *InputStatus) Errors() map[string]int64 {
	h := &s.Health
	return map[string]int64{"sync": h.SyncLosses, "pat": h.MissingPAT, "continuity": h.ContinuityErrors, "pmt": h.MissingPMT, "pid": h.MissingPID,
		"transport": h.TransportErrors, "crc": h.TableErrors}
}
