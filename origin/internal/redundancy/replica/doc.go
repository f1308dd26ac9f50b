// Package replica leads, follows and rejoins a pair of origins, for one channel.
//
// A [Role] says whether this origin puts an encoder on air and sends the changes, or applies those of the peer. After a
// split, the loser keeps what its viewers have seen and joins the winner. Package pair has the link and its messages.
package replica
