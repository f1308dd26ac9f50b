package records

// ReadBetweenCommits lets a test commit in the middle of a read.
var ReadBetweenCommits = readBetweenCommits
