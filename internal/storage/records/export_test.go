package records

// ReadBetweenCommits lets a test commit in the middle of a read.
var ReadBetweenCommits = readBetweenCommits

// SocketOf lets a test take the place of a server of copies.
var SocketOf = socketOf
