package api

import (
	"errors"
	"fmt"
)

// Callers says who may call an operation. A client is local if it is on the node's machine, and no header field says
// that a proxy has forwarded its request.
type Callers int

// The kinds of caller. An admin token may be read-only, or that of a login, unless the comment says otherwise.
const (
	Anyone       Callers = iota + 1
	Monitors             // anyone, but under weir serve a local client or an admin token
	Readers              // an admin token, the commands' local credential, or a local client under admin.trust_local
	Private              // personal data and the config: as Readers, but not a client that an edge passes on without a name
	Watchers             // as Readers, but only an admin token where viewers need a permission
	TokenHolders         // an admin token
	Operators            // an admin token that is not read-only
	Inviters             // as Operators, but a token of admin.tokens_file needs the right invite: the caller can let others in
	Clients              // a secret of issue.clients_file, which the handler checks with its grant
)

// Redaction says what a response leaves out for callers who may not see all of it.
type Redaction int

// The kinds of redaction.
const (
	Nothing        Redaction = iota + 1 // all who may call see all
	URLPaths                            // of inputs, outputs, lists and images, in which any word may be a password
	SubscriberLink                      // which lets anybody watch
	Arguments                           // of a command line
	AllButState                         // of a [Status], for those who are not among the Readers
)

// Auditing says where a request leaves a trace.
type Auditing int

// The kinds of auditing.
const (
	Silent             Auditing = iota + 1
	Logged                      // in the node's log
	Listed                      // there, and among the [Changes]
	ListedUnlessDryRun          // as Listed, but a request that only asks what would happen is Logged
)

// Forwarding says which node of a fleet serves an operation.
type Forwarding int

// The kinds of forwarding. A change fails while the database cannot be written, unless the comment says otherwise.
const (
	Nowhere           Forwarding = iota + 1 // the node that receives it, whatever the state of the database
	AfterSync                               // that node, once it has read what the others have written
	ToChannel                               // the origin of {channel}
	ToChannelUnstored                       // that origin, for a change that needs no database
	ToEncoder                               // the node that reads the inputs of {channel}
	ToChannelsAssets                        // the origin of the body's channel, which has the DVR to cut from
	ToChannelsCatalog                       // the origin of {channel}, or of the body's, which knows what it airs
	ToJob                                   // the origin with the job of {film}, of {name}, or of the body's film
	ToAllChannels                           // each node, for its part of the [Channels]
	ToAllJobs                               // each origin, for the progress of its [Jobs]
)

// check returns what is wrong with a table of operations.
func check(all []*Operation) error {
	var problems []error
	seen := map[string]bool{}
	for _, op := range all {
		if err := op.check(); err != nil {
			problems = append(problems, fmt.Errorf("operation %s: %w", op.ID, err))
		}
		if seen[op.ID] || seen[op.Route] {
			problems = append(problems, fmt.Errorf("operation %s: another has its ID or its route", op.ID))
		}
		seen[op.ID] = true
		seen[op.Route] = true
	}
	return errors.Join(problems...)
}

func (op *Operation) check() error {
	switch {
	case op.Allow == 0:
		return errors.New("set Allow")
	case op.Redact == 0:
		return errors.New("set Redact")
	case op.Audit == 0:
		return errors.New("set Audit")
	case op.Forward == 0:
		return errors.New("set Forward")
	case op.Forward != Nowhere && op.On&OnOrigin == 0:
		return errors.New("only origins are in a fleet: set Forward to Nowhere")
	case op.Reads() && op.Audit != Silent:
		return errors.New("a GET changes nothing: set Audit to Silent")
	case op.Audit >= Listed && op.Allow != Operators && op.Allow != Inviters:
		return errors.New("only Operators may make a change that is Listed, or strangers could fill the list")
	case op.Audit == Silent && !op.Reads() && op.Allow != Clients:
		return errors.New("an operator's request must leave a trace: set Audit to Listed or Logged")
	}
	return nil
}
