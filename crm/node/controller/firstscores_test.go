package controller

import (
	"testing"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/transition"
)

// withFollower is a bench on which app is colocated with db, and mail only ordered after it.
func withFollower(t *testing.T) *bench {
	b := newBench(t, "n1", "n2")
	primitive := func(id string) *cib.Resource {
		return &cib.Resource{ID: id, Kind: cib.Primitive, Class: "ocf", Provider: "t", Type: "t"}
	}
	var changes []cib.Change
	for _, r := range []*cib.Resource{primitive("app"), primitive("mail"), {ID: "dbs", Kind: cib.Clone, Members: []*cib.Resource{primitive("db")}}} {
		changes = append(changes, cib.Change{Kind: cib.KindResource, ID: r.ID, Object: &cib.Object{Resource: r}})
	}
	for _, c := range []*cib.Constraint{
		{ID: "with", Kind: cib.Colocation, Score: "INFINITY", Resource: "app", With: "dbs"},
		{ID: "after", Kind: cib.Order, First: "dbs", Then: "mail"},
	} {
		changes = append(changes, cib.Change{Kind: cib.KindConstraint, ID: c.ID, Object: &cib.Object{Constraint: c}})
	}
	if out := b.apply(&command.Entry{Kind: command.KindConfig, Config: &command.Config{Force: true, Changes: changes}}); out.Err != nil {
		t.Fatal(out.Err)
	}
	return b
}

// score has the policy answer with a new graph, as it does when an instance has set its score.
func (b *bench) score(list ...transition.Synapse) []string {
	for i := range list {
		if a := &list[i].Action; a.Resource.ID == "db" {
			a.Attributes = []transition.Attr{{Name: "CRM_meta_clone", Value: "0"}, {Name: "CRM_meta_clone_max", Value: "2"}}
		}
	}
	b.graph = graph(list...)
	b.now += time.Second
	b.change()
	return b.settle()
}

func TestLeader_FollowerWaitsForTheFirstScores(t *testing.T) {
	t.Parallel()
	b := withFollower(t)
	b.expect("cold start", b.score(op(1, "db_start_0 n2"), op(2, "db_start_0 n1")), "db_start_0 n2", "db_start_0 n1")
	b.expect("n2 has a score", b.score(op(1, "db_start_0 n2"), op(2, "db_start_0 n1"), op(3, "db_promote_0 n2", 0, 1),
		op(4, "app_start_0 n2"), op(5, "mail_start_0 n2")), "mail_start_0 n2")
	b.finish("mail_start_0", 0)
	b.finish("db_start_0", 0)
	b.expect("n2 has started", b.score(op(1, "db_start_0 n1"), op(2, "db_promote_0 n2", 0), op(3, "app_start_0 n2")))
	b.expect("n1 has a better score", b.score(op(1, "db_start_0 n1"), op(2, "db_promote_0 n1", 0), op(3, "app_start_0 n1")), "app_start_0 n1")
}

func TestLeader_FollowerMovesWhenAllInstancesHaveStarted(t *testing.T) {
	t.Parallel()
	b := withFollower(t)
	b.score(op(1, "db_start_0 n2"), op(2, "db_start_0 n1"))
	b.finish("db_start_0", 0)
	b.expect("n2 has a score", b.score(op(1, "db_start_0 n1"), op(2, "db_promote_0 n2", 0), op(3, "app_stop_0 n1"), op(4, "app_start_0 n2", 2)))
	b.finish("db_start_0", 0)
	b.expect("n1 has started without a better one", b.settle(), "db_promote_0 n2", "app_stop_0 n1")
}

// The instance that takes over has been running. Its services do not wait for the slow start of another one.
func TestLeader_FailoverDoesNotWaitForScores(t *testing.T) {
	t.Parallel()
	b := withFollower(t)
	b.score(op(1, "db_start_0 n2"))
	b.finish("db_start_0", 0)
	b.expect("slow start", b.score(op(1, "db_start_0 n1")), "db_start_0 n1")
	b.expect("failover", b.score(op(1, "db_start_0 n1"), op(2, "db_promote_0 n2", 0), op(3, "app_start_0 n2")), "app_start_0 n2")
}
