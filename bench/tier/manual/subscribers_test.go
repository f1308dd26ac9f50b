package manual

import "testing"

func TestSellingSubscriptions(t *testing.T) {
	On(t, "docs/how-to/subscribers.md", func(m *Machine) {
		m.Start("weir serve")
		m.Save(m.Block("text", "exp_date"), "customers.csv")
		m.RunAll()
		m.Contains(m.Sh("weir subscribers export"), "bob,,basic,2030-01-31T23:59:59Z,1,")
		m.Contains(m.Sh("weir subscribers show ann"), "active")
	})
}

func TestABillingSystemsRequest(t *testing.T) {
	On(t, "docs/subscribers.md", func(m *Machine) {
		m.Start("weir serve")
		m.Contains(m.Run(m.Block("sh", "curl")), `"password"`)
		m.Contains(m.getAs("/var/lib/weir/keys/admin.token", "http://127.0.0.1:9180/api/v1/subscribers?external_id=1017"), `"ann"`)
	})
}
