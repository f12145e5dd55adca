package shell

import (
	"cmp"
	"fmt"
	"strings"
	"time"
)

func alertLevel() *level {
	return withPcs(&level{name: "alert", help: "Programs that the cluster calls when something happens. \"configure alert\" defines one.", commands: []*row{
		{name: "test", args: "ID", example: "crm alert test mail", help: "call the agent of an alert on this node, for each recipient, as if something had happened",
			run: (*Shell).cmdAlertTest, complete: completeAlerts},
		{name: "list", json: true, help: "list the alerts with their programs and recipients", run: (*Shell).cmdAlertList},
	}})
}

func completeAlerts(s *Shell, _ []string) []string {
	var out []string
	for _, a := range s.completionDocument().Config.Alerts {
		out = append(out, a.ID)
	}
	return out
}

func (s *Shell) cmdAlertList(c *call) error {
	if err := c.want(0, 0); err != nil {
		return err
	}
	snap, err := s.load(c.ctx)
	if err != nil {
		return err
	}
	rows := [][]string{{"ALERT", "PROGRAM", "RECIPIENTS"}}
	views := []alertView{}
	for _, a := range snap.Doc.Config.Alerts {
		to := []string{}
		for _, r := range a.Recipients {
			to = append(to, r.Value)
		}
		rows = append(rows, []string{a.ID, a.Path, cmp.Or(strings.Join(to, ", "), "(none)")})
		views = append(views, alertView{a.ID, a.Path, to})
	}
	if c.json {
		return s.printJSON(views)
	}
	s.table(rows)
	return nil
}

func (s *Shell) cmdAlertTest(c *call) error {
	if err := c.want(1, 1); err != nil {
		return err
	}
	cl, err := s.live()
	if err != nil {
		return err
	}
	reply, err := cl.TestAlert(c.ctx, c.args[0])
	if err != nil {
		return explain(err)
	}
	failed := 0
	for _, r := range reply.Runs {
		text := "ok"
		if r.RC != 0 || r.Status != "complete" {
			failed++
			text = fmt.Sprintf("FAILED: %s, exit code %d", r.Status, r.RC)
			if r.Reason != "" {
				text += ": " + r.Reason
			}
		}
		s.printf("%s on %s: %s after %v\n", cmp.Or(r.Recipient, "(no recipient)"), reply.Node, text, r.Took.Round(time.Millisecond))
		for line := range strings.Lines(r.Output) {
			s.printf("  | %s\n", strings.TrimSuffix(line, "\n"))
		}
	}
	if failed > 0 {
		return failf("agent-failed", "%d of %d calls failed", failed, len(reply.Runs))
	}
	return nil
}
