package membership

import "weir/internal/base/problem"

// The problems of a [Member] whose tasks fail. The error follows the text.
var (
	machineUnreachable       = problem.New(problem.MachineUnreachable, "", "other machines cannot reach this one")
	portsUnsaved             = problem.New(problem.PortsUnsaved, "", "this machine cannot store which of its ports are needed")
	machinesNotApplied       = problem.New(problem.MachinesNotApplied, "", "a change of the service's machines is not in force")
	machinesUnreached        = problem.New(problem.MachinesUnreached, "", "the origins do not reach some machines")
	formerServiceKeyShown    = problem.New(problem.FormerServiceKeyShown, "", "this origin still shows the service's former key")
	adminTokenUnshared       = problem.New(problem.AdminTokenUnshared, "", "the other origins do not learn of a new admin token")
	invitationOrphaned       = problem.New(problem.InvitationOrphaned, "", "an invitation whose token or password has ended is still listed")
	invitationUnusable       = problem.New(problem.InvitationUnusable, "", "new machines cannot use an invitation")
	leftMachineInFleet       = problem.New(problem.LeftMachineInFleet, "", "a machine that has left is still in the fleet")
	pairIncomplete           = problem.New(problem.PairIncomplete, "", "the pair has only one origin")
	missingUnsaved           = problem.New(problem.MissingUnsaved, "", "this origin cannot store which machines are missing")
	restartNeeded            = problem.New(problem.RestartNeeded, "", "restart this machine, because these keys have changed")
	formerAdminTokenAccepted = problem.New(problem.FormerAdminTokenAccepted, "", "this origin still accepts the former admin token")
	machinesStale            = problem.New(problem.MachinesStale, "", "this machine does not learn of changes to the service's machines")
	secretsStale             = problem.New(problem.SecretsStale, "", "this machine may lack a secret that has replaced another")
	encoderWithoutDatabase   = problem.New(problem.EncoderWithoutDatabase, "", "this encoder does not reach the service's database, and runs its own channels until it does")
	machinesUnsaved          = problem.New(problem.MachinesUnsaved, "", "the list of machines cannot be stored")
	originChangeNotApplied   = problem.New(problem.OriginChangeNotApplied, "", "a change that an origin has sent is not in force")
	configUnshared           = problem.New(problem.ConfigUnshared, "", "other machines do not receive the keys of this one's config")
)
