package upgrade

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/store/command"
)

func TestUpgrade_FinishWantsAllOnline(t *testing.T) {
	t.Parallel()
	st := &command.State{Feature: command.Level1, Members: []command.Member{
		{Name: "gone", Removed: true}, {Name: "alpha", Online: true, Feature: command.Level2}, {Name: "beta", Feature: command.Level2}}}
	if _, err := NextLevel(st); err == nil || !strings.Contains(err.Error(), "beta is offline") {
		t.Errorf("NextLevel() = %v", err)
	}
}

func TestUpgrade_OutdatedUnderOldLeader(t *testing.T) {
	t.Parallel()
	st := &command.State{Feature: command.Level1, Members: []command.Member{{Name: "old", Feature: command.Level1}, {Name: "new", Feature: command.Level2}}}
	for _, leader := range []string{"old", "new"} {
		if v, err := Of(st, leader, false); err != nil || v.Outdated != (leader == "old") {
			t.Errorf("under the %s leader: %+v, %v", leader, v, err)
		}
	}
}
