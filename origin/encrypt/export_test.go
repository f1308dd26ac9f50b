package encrypt

import "weir/origin/internal/response"

// Sending returns the segments that are being sent.
func (e *Encrypter) Sending() *response.InFlight[string] { return &e.sending }
