package cli

import "testing"

func TestARepairThatLeavesOrphansSaysThatItSucceeded(t *testing.T) {
	t.Parallel()
	r := newRunbook(t, "no section")
	restore := r.backUp("billing")
	r.publish("a2")
	r.consume("a1 a2 b1")
	restore()
	restore = r.backUp("shop")
	r.publish("b2")
	r.consume("a1 b1 b2")
	restore()
	const both = "verify --config shop.yaml --config billing.yaml"
	r.run(both+" --repair --by ada --why restored", exitBroken,
		"billing  orphans", "the repair succeeded (events delivered to groups: 1), but", "(orphans): 1", "the same IDs, so groups deduplicate them")
	r.run(both, exitBroken, "billing  orphans", "seambus: groups have handled", "--since")
	r.run(both+" --json", exitBroken, `"status": "missing"`)
}

func TestVerifyReportsAllWrongFlags(t *testing.T) {
	t.Parallel()
	r := &runbook{T: t}
	r.run("verify --since -1h --ids -1 --topic '' --dry-run --retired a", exitUsage, "--retired is", "--config FILE", "in the past", "--ids is -1", "is empty", "require --repair")
	r.run("verify --config a.yaml --repair", exitUsage, "--by and --why")
	r.run("verify --config a.yaml --config b.yaml", exitUsage, "a.yaml", "b.yaml")
}
