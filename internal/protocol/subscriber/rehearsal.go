package subscriber

// The name and the note of a test subscriber of `weir bench viewers` start with these. One of the two alone marks nobody.
const (
	RehearsalName = "weir-rehearsal-"
	RehearsalNote = "Test subscriber of weir bench viewers"
)
