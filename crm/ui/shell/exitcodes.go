package shell

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/quorate/quorate/crm/ui/compat"
)

// exitHelp explains an exit code of the tools under Pacemaker's names. Their texts stay as scripts know them, so the code is all that leads here.
type exitHelp struct {
	code        int
	cause, next string
}

// exitHelps has a row for each code that these tools end with after an error.
var exitHelps = []exitHelp{
	{1, "Something went wrong for which there is no code of its own.", "The text on standard error says what. `crm` tells more of the same thing, with a hint."},
	{2, "A parameter of an agent has a value that it cannot have.", "`crm ra info AGENT` lists the parameters."},
	{3, "An agent does not know the operation.", "`crm ra info AGENT` lists the operations."},
	{4, "No role of yours allows it.", "`crm acl explain` lists what you may do, and by which rule. Root may do everything."},
	{64, "An option is not known, has no value, or does not go together with another one.", "`--help` of the tool lists them."},
	{65, "The input is no XML, or none that can be used.", "`crm_verify --xml-file FILE` says where."},
	{66, "A file that was named cannot be read.", "`CIB_file` in the environment names one, too."},
	{69, "A service that is needed does not answer.", "`systemctl status quorated` says whether the daemon runs."},
	{73, "A file cannot be written.", "Look at its folder, and at the free disk."},
	{74, "Reading or writing broke off.", "Look at the disk, and try again."},
	{78, "The configuration would have errors, or has some.", "`crm_verify --live-check -V`, or `crm verify`, lists them."},
	{102, "The tool reached no daemon on this machine.", "`systemctl status quorated` says why it ended. `CIB_file=FILE` has most tools work on a file."},
	{103, "The input is older than the configuration of the cluster, so it was not taken.", "Fetch it anew with `cibadmin --query`, and change that."},
	{105, "What was named is not there: a resource, a node, an attribute or an element.", "`crm status` and `crm configure show` list names. `crm_attribute --default VALUE` answers with a value of your choice instead."},
	{107, "It could make services run twice, or lose data.", "`--force` does it all the same, where the tool has that."},
	{108, "Something of that name is there already.", "`--replace` or `--modify` of `cibadmin` change it."},
	{109, "Several things match.", "The text on standard error lists them; name one by its id, or the set that it is in."},
	{110, "The rule held once, and does so no more.", ""},
	{111, "The rule does not hold yet.", ""},
	{113, "The rule does not hold now.", "`crm_rule --check --date` asks about another time."},
	{124, "There was no answer in time, or this part of the cluster has no majority.", "`crm cluster status` says who is missing. A change may still take effect: look before you repeat it."},
}

// explainExit prints what an exit code means; false = no tool has it.
func (s *Shell) explainExit(word string) bool {
	n, err := strconv.Atoi(word)
	for code := 0; err != nil; code++ {
		if code > 255 {
			return false
		}
		if name, _, _ := compat.ExitCode(code); name != "" && strings.EqualFold(name, word) {
			n, err = code, nil
		}
	}
	name, text, known := compat.ExitCode(n)
	if !known {
		return false
	}
	for _, h := range exitHelps {
		if h.code == n {
			s.explainCode(&errorCode{name: fmt.Sprintf("%d %s: %s", n, name, text), cause: h.cause, next: h.next})
			return true
		}
	}
	s.printf("%d %s: %s\n", n, name, text)
	return true
}
