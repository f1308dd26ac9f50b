package api

import (
	"context"
	"net/http"
	"net/url"
	"time"
)

// SnapshotsPath has the snapshots of an origin.
const SnapshotsPath = "/api/v1/snapshots"

// RecoveryKeyPath has the key that the copies of snapshots are encrypted to.
const RecoveryKeyPath = "/api/v1/recovery-key"

// The values of [SnapshotPlace.Kind].
const (
	InBucket    = "bucket"
	OnOtherDisk = "other_disk"
	OnSameDisk  = "same_disk"
	OnAnyDisk   = "unknown"
)

// Snapshots are those of one origin, and where it copies them.
type Snapshots struct {
	Snapshots []Snapshot      `json:"snapshots"`          // The newest comes first.
	Dir       string          `json:"dir"`                // The directory that has their files.
	Next      time.Time       `json:"next,omitzero"`      // When the next one is due. It is missing if backups.every is 0s.
	Places    []SnapshotPlace `json:"places"`             // Where copies go.
	Away      time.Time       `json:"away,omitzero"`      // When the newest one was made that a bucket or another file system has.
	Warnings  []string        `json:"warnings,omitempty"` // Why snapshots are not made, are not copied, or would not help after a loss.
	Recovery  Recovery        `json:"recovery,omitzero"`  // How copies are encrypted. It is missing if they are not, and no key is confirmed.
}

// A Recovery says which key the copies of snapshots are encrypted to.
type Recovery struct {
	Encrypt bool   `json:"encrypt"`          // The value of backups.encrypt.
	ID      string `json:"id,omitempty"`     // The end of the public key, as in the names of copies. It is missing until an operator has confirmed a key.
	Public  string `json:"public,omitempty"` // The public key that an operator has confirmed.
}

// A RecoveryKeyRequest chooses which recovery key is shown.
type RecoveryKeyRequest struct {
	New bool `json:"new,omitempty"` // True makes a new one, which the origin does not keep, and uses only once it is confirmed.
}

// A RecoveryKey opens the copies of snapshots.
type RecoveryKey struct {
	ID     string `json:"id"`     // The end of its public key.
	Public string `json:"public"` // Its public key, by which you confirm it.
	File   string `json:"file"`   // The secret key, as the text of a file for weir restore --key and for age.
}

// A RecoveryConfirmation says that an operator has stored a recovery key.
type RecoveryConfirmation struct {
	Public string `json:"public"` // Its public key: an X25519 recipient of age, as in age1qy....
}

// A Snapshot has an origin's records, profiles and keys as they were at one time.
type Snapshot struct {
	ID     string    `json:"id"`     // Its time in UTC. Its file is ID.zip, and an encrypted copy is ID.KEY.zip.age.
	Made   time.Time `json:"made"`   // When it was made.
	Bytes  int64     `json:"bytes"`  // The size of its file.
	Copies []string  `json:"copies"` // The keys of the places that have it.
	Away   bool      `json:"away"`   // A bucket or another file system has it.
}

// A SnapshotPlace is where copies of snapshots go.
type SnapshotPlace struct {
	Key   string `json:"key"`   // Its config key: backups.dir or backups.s3.
	Where string `json:"where"` // The directory, or the bucket with its prefix.
	// A directory is on the file system of store.dir or of /, or on another, or has not been reached yet. weir cannot tell
	// whether another file system is on another machine.
	Kind   string    `json:"kind" enum:"bucket,other_disk,same_disk,unknown"`
	Newest time.Time `json:"newest,omitzero"` // When the newest snapshot there was made.
	// The IDs of the recovery keys that its copies need, that of the newest first.
	RecoveryKeys []string `json:"recovery_keys,omitempty"`
}

// A SnapshotRestore chooses what to bring back from a snapshot. Names may have any case.
type SnapshotRestore struct {
	Confirmed bool `json:"-"` // as [IsConfirmed]

	Subscribers []string `json:"subscribers,omitempty"` // They bring their profiles, and those of their packages that are missing.
	Packages    []string `json:"packages,omitempty"`    // Names of packages.
	Channels    []string `json:"channels,omitempty"`    // They bring their schedules, their entries in the catalogue and their rights.
	Settings    []string `json:"settings,omitempty"`    // Keys. One that the snapshot lacks gets its default back.
	// Kinds of which all in the snapshot are chosen: subscribers, packages, channels or settings.
	All     []string `json:"all,omitempty"`
	Missing bool     `json:"missing,omitempty"` // True leaves all that exists now as it is. For subscribers, and for all packages, that is the default.
	// True gives subscribers and packages the snapshot's values, which undoes renewals. Otherwise a removed subscriber returns as they were last.
	Overwrite bool `json:"overwrite,omitempty"`
	// True also lifts later limits of channels and packages, and lets overwrite lift a later suspension and an earlier expiry.
	Reopen bool `json:"reopen,omitempty"`
	// True also brings back passwords and links that were replaced after the snapshot. Otherwise those stay dead.
	ReplacedLinks bool `json:"replaced_links,omitempty"`
	DryRun        bool `json:"dry_run,omitempty"` // True reports what would happen, and changes nothing.
}

// The values of [RestoredItem.Action].
const (
	RestoreAdds    = "add"
	RestoreChanges = "change"
	RestoreKeeps   = "keep"
)

// Restored says what a restore has changed, or would change.
type Restored struct {
	Snapshot string         `json:"snapshot"`         // The ID of the snapshot.
	DryRun   bool           `json:"dry_run"`          // Nothing was changed.
	Added    int            `json:"added"`            // How many were missing, and return.
	Changed  int            `json:"changed"`          // How many exist, and get their former values.
	Kept     int            `json:"kept"`             // How many of the chosen stay as they are.
	Items    []RestoredItem `json:"items"`            // Up to 100 of each action. Those that are kept are listed only with a note.
	Unlisted int            `json:"unlisted"`         // How many items that leaves out.
	Before   string         `json:"before,omitempty"` // The ID of the snapshot that was made just before the change.
	Notes    []string       `json:"notes,omitempty"`  // What else the operator should know.
}

// A RestoredItem is a subscriber, a package, a channel or a setting in a restore.
type RestoredItem struct {
	Kind        string       `json:"kind" enum:"subscriber,package,channel,setting"` // What it is.
	Name        string       `json:"name"`                                           // Its name or key.
	Action      string       `json:"action" enum:"add,change,keep"`                  // What happens to it.
	Differences []Difference `json:"differences"`                                    // The other value is the one that it gets.
	Notes       []string     `json:"notes,omitempty"`                                // Where it does not become as in the snapshot.
}

// Snapshots lists the origin's snapshots.
func (c *Client) Snapshots(ctx context.Context) (a Snapshots, err error) {
	_, err = c.request(ctx, http.MethodGet, SnapshotsPath, nil, &a)
	return a, err
}

// MakeSnapshot has the origin make one now.
func (c *Client) MakeSnapshot(ctx context.Context) (a Snapshot, err error) {
	_, err = c.patient().request(ctx, http.MethodPost, SnapshotsPath, nil, &a)
	return a, err
}

// RestoreSnapshot brings back parts of a snapshot, or previews that.
func (c *Client) RestoreSnapshot(ctx context.Context, id string, r SnapshotRestore) (a Restored, err error) {
	_, err = c.patient().request(ctx, http.MethodPost, SnapshotsPath+"/"+url.PathEscape(id)+"/restore", r, &a)
	return a, err
}

// ShowRecoveryKey returns the recovery key that is not confirmed yet, or a new one.
func (c *Client) ShowRecoveryKey(ctx context.Context, r RecoveryKeyRequest) (a RecoveryKey, err error) {
	_, err = c.request(ctx, http.MethodPost, RecoveryKeyPath, r, &a)
	return a, err
}

// ConfirmRecoveryKey has all copies encrypted to a key that the operator has stored.
func (c *Client) ConfirmRecoveryKey(ctx context.Context, r RecoveryConfirmation) (a Recovery, err error) {
	_, err = c.request(ctx, http.MethodPut, RecoveryKeyPath, r, &a)
	return a, err
}

func snapshotOperations() []Operation {
	return []Operation{
		{ID: "listSnapshots", Route: "GET " + SnapshotsPath, Summary: "List the snapshots",
			Allow: Private, Redact: Nothing, Audit: Silent, Forward: Nowhere,
			Responses: ok(Snapshots{})},
		{ID: "makeSnapshot", Route: "POST " + SnapshotsPath, Summary: "Make a snapshot",
			Allow: Operators, Redact: Nothing, Audit: Listed, Forward: Nowhere,
			Description: "Its copies follow in the background.", Responses: []Response{{201, Snapshot{}, ""}}},
		{ID: "showRecoveryKey", Route: "POST " + RecoveryKeyPath, Summary: "Show the recovery key, or make a new one",
			Allow: Inviters, Redact: Nothing, Audit: Listed, Forward: AfterSync,
			Body: RecoveryKeyRequest{}, Responses: ok(RecoveryKey{}),
			Description: "Once a key is confirmed, the origin has only its public half, and responds with 409 unless you request a new one."},
		{ID: "confirmRecoveryKey", Route: "PUT " + RecoveryKeyPath, Summary: "Confirm that a recovery key is stored",
			Allow: Inviters, Redact: Nothing, Audit: Listed, Forward: AfterSync,
			Body: RecoveryConfirmation{}, Responses: ok(Recovery{}),
			Description: "It replaces the former key. All origins of a pair or a fleet then write their copies again, encrypted to this one."},
		{ID: "restoreSnapshot", Route: "POST " + SnapshotsPath + "/{snapshot}/restore", Summary: "Restore from a snapshot",
			Allow: Operators, Redact: Nothing, Audit: ListedUnlessDryRun, Forward: AfterSync,
			Query: confirming(), Body: SnapshotRestore{}, Responses: ok(Restored{}),
			Description: "It verifies the snapshot and the request, and makes another snapshot, before it changes anything. " +
				"It removes no subscriber, package or channel. If it is interrupted, the same request finishes it."},
	}
}
