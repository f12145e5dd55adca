package shell

import (
	"fmt"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/options"
	"github.com/quorate/quorate/crm/store/command"
)

func maintenanceLevel() *level {
	return &level{name: "maintenance", help: "Stop managing the whole cluster, or a resource, for a while.", commands: []*row{
		{name: "on", args: "[RESOURCE]", example: "maintenance on web", help: "leave all resources, or one, as they are, unwatched", run: (*Shell).cmdMaintenanceMode, complete: completeResources},
		{name: "off", args: "[RESOURCE]", example: "maintenance off web", help: "manage all resources, or one, again", run: (*Shell).cmdMaintenanceMode, complete: completeResources},
		maintenanceAction(),
	}}
}

func (s *Shell) cmdMaintenanceMode(c *call) error {
	if err := c.want(0, 1); err != nil {
		return err
	}
	if len(c.args) == 1 {
		return s.cmdResourceMaintenance(&call{ctx: c.ctx, cmd: &row{name: "maintenance"}, args: []string{c.args[0], c.cmd.name}})
	}
	return s.setProperty(c, "maintenance-mode", fmt.Sprint(c.cmd.name == "on"))
}

// setProperty sets a cluster property in the set that tools use.
func (s *Shell) setProperty(c *call, name, value string) error {
	return s.change(c.ctx, fmt.Sprintf("crm configure property %s=%s", name, value), func(doc *cib.Document) error {
		return admin.SetOption(doc, options.Place{Kind: options.Properties}, name, value)
	})
}

func fencingText(f *command.FencingRecord) string {
	text := fmt.Sprintf("%s of %s", f.Op, f.Target)
	switch {
	case !f.Confirmed():
		text += " by " + f.By
	case f.Actor != "":
		text += " confirmed by " + f.Actor
	}
	if f.Device != "" {
		text += " with " + f.Device
	}
	if !f.OK {
		text += " FAILED"
	}
	if f.Reason != "" {
		text += " (" + f.Reason + ")"
	}
	if f.Late {
		text += ", reported after the cluster had stopped waiting"
	}
	if f.Detail != "" && !f.Confirmed() { // a confirmation's only says that it is one
		text += ": " + f.Detail
	}
	return text
}
