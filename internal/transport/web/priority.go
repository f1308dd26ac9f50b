package web

// A Priority orders the responses that share a connection (RFC 9218 section 4).
type Priority struct {
	Urgency     uint8 // 0 comes first, 7 last
	Incremental bool  // it is interleaved with others of its urgency; else the earlier request is served first
}

// PriorityOf merges the Priority fields of a request and of its response, which has precedence (RFC 9218 section 8).
// Parameters that are unknown or out of range are ignored. Without any, responses are interleaved, as by servers that do
// not know the field.
func PriorityOf(request, response string) Priority {
	p, said := Priority{Urgency: 3}, false
	for _, field := range [...]string{request, response} {
		members, _ := parseDictionary(field)
		for _, m := range members {
			said = true
			switch {
			case m.key == "u" && m.kind == sfInt && 0 <= m.n && m.n <= 7:
				p.Urgency = uint8(m.n)
			case m.key == "i" && m.kind == sfBool:
				p.Incremental = m.n == 1
			}
		}
	}
	p.Incremental = p.Incremental || !said
	return p
}
