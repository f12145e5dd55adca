package upgrade

import (
	"fmt"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/store/command"
)

// CheckStop refuses the stop of a node whose services would start a second time, because the upgrade to claims is not finished.
func CheckStop(st *command.State, node string) error {
	left := st.ForgottenByLeave(node)
	if len(left) == 0 {
		return nil
	}
	return fmt.Errorf("%s is in maintenance and would leave %s running, which a cluster at feature level %d would start elsewhere as well: "+
		"end the maintenance (crm node ready %[1]s), or finish the upgrade first (crm cluster upgrade finish)", node, admin.Some(left), st.Feature)
}
