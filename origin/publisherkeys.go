package origin

import "weir/origin/internal/input/publishers"

// IssuePublisherKey returns a new secret for a publisher, and the [Publisher.Digest] that stands in its place.
func IssuePublisherKey() (secret, digest string) { return publishers.Issue() }
