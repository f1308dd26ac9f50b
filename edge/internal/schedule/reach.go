package schedule

// A Reach is how far one version of a playlist goes.
type Reach struct {
	First uint64 // the number of its first segment, with those that it skips
	Next  uint64 // the number after its last segment
	Last  int    // parts listed of its last segment
	Tail  int    // parts listed after that
	End   bool
}

// Reach returns how far the version goes.
func (l *Listing) Reach() Reach {
	return Reach{First: l.Sequence, Next: l.Next(), Last: l.Last, Tail: l.Tail, End: l.End}
}

// Before reports whether a version is older than another.
func (r Reach) Before(other Reach) bool {
	return r.Next < other.Next || r.Next == other.Next && r.Tail < other.Tail
}

// Version returns a number for a version, different for all versions that may be cached at the same
// time. It is never 0.
func (r Reach) Version() uint16 {
	if r == (Reach{}) {
		return 0
	}
	v := 1<<15 | uint16(r.Next%256)<<7 | uint16(r.Tail%64)<<1
	if r.End {
		v |= 1
	}
	return v
}

// Absence returns a number for a response that takes the place of this version while upstream does
// not have it. No version has that number.
func (r Reach) Absence() uint16 { return r.Version()&^(1<<15) | 1 }

// Earlier reports whether one version is older than another, by the results of Version or Absence.
// If one of them is 0 that is not known.
func Earlier(version, than uint16) bool {
	if version == 0 || than == 0 {
		return false
	}
	next, tail := int8(uint8(version>>7)-uint8(than>>7)), version>>1&63 < than>>1&63
	return next < 0 || next == 0 && tail
}

// Follows reports whether a player that has this version may request that segment, or that part of
// it, next.
func (r Reach) Follows(msn, part int64) bool {
	switch m := uint64(msn); {
	case m < r.Next:
		return true
	case m == r.Next:
		return part <= int64(r.Tail)
	default:
		return m == r.Next+1 && part <= 0
	}
}

// Has reports whether this version answers a blocking request for that segment or, if part is not
// negative, for that part of it. "If the Client requests a Part Index greater than that of the
// final Partial Segment of the Parent Segment, the Server MUST treat the request as one for Part
// Index 0 of the following Parent Segment" (HLSbis 6.2.5.2), and after the end all directives are
// ignored. If the version lists no parts it is not known for those of its last segment: then it
// returns false.
func (r Reach) Has(msn, part int64) bool {
	m := uint64(msn)
	switch {
	case r.End:
		return true
	case part < 0 || m+1 < r.Next:
		return m < r.Next
	case m+1 == r.Next:
		return part < int64(r.Last) || r.Tail > 0
	}
	return m == r.Next && part < int64(r.Tail)
}
