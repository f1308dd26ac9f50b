package config

// hookWarnings says what an outage of hooks.authorize does to viewers whom nothing else checks.
func (c *Edge) hookWarnings() []string {
	switch {
	case c.Hooks.Authorize == "", c.Closed(), c.Hooks.OnFailure == HookRefuses:
		return nil
	case c.Hooks.OnFailure == HookAllows:
		return []string{"hooks.on_failure is allow: while hooks.authorize is down, everybody is served"}
	}
	return []string{"while hooks.authorize is down, viewers without a token or a subscription are refused: " +
		"set hooks.on_failure to refuse if you want that, or to allow if they should watch"}
}
