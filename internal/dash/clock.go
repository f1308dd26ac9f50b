package dash

// TimeSource returns the URL of the first time source that answers with an ISO date; "": there is none.
func (m *MPD) TimeSource() string {
	for _, e := range m.root.all("UTCTiming") {
		if e.attr("schemeIdUri") == "urn:mpeg:dash:utc:http-iso:2014" {
			return e.attr("value")
		}
	}
	return ""
}
