package health

import (
	"fmt"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/policy/model"
	"github.com/quorate/quorate/crm/store/command"
)

// quarantineTroubles are the lines of a summary about nodes that are kept out for a while: they flap, have just booted, or cannot run agents.
func quarantineTroubles(s *command.State, c *model.Cluster) (lines []string) {
	for _, n := range c.Nodes {
		if n.Online && cib.IsTrue(n.Attributes[cib.RunnerSilentAttribute]) {
			lines = append(lines, fmt.Sprintf("the runner of %s does not answer: nothing is monitored, started or stopped there", n.Name))
		}
		if n.StartsFrom != 0 && n.Online {
			lines = append(lines, fmt.Sprintf("%s has just booted and gets nothing to run until %s (node-start-delay); \"crm node online %s\" ends that now",
				n.Name, time.Unix(n.StartsFrom, 0).Format(time.TimeOnly), n.Name))
		}
	}
	for i := range s.Members {
		m := &s.Members[i]
		if until, is := s.Quarantined(m.Name); is && !m.Removed {
			lines = append(lines, fmt.Sprintf("%s was lost %d times within half an hour and gets nothing to run until %s (node-quarantine); \"crm node online %s\" takes it back now",
				m.Name, m.Losses(c.Now), until.Format(time.TimeOnly), m.Name))
		}
	}
	return lines
}
