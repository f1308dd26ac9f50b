package api

// A Difference is a field in which another version of a record is not as the one in force. Secrets are masked.
type Difference struct {
	Field string `json:"field"` // Its name. It is empty for a value that has no fields.
	Now   string `json:"now"`   // The value in force, as text. It is empty if there is none.
	Other string `json:"other"` // The value of the other version.
}
