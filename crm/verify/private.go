package verify

import (
	"fmt"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/cib"
)

// Private reports whether a parameter of an agent holds a password or key: by its name, or because the agent's
// metadata says so.
func Private(meta *agents.Metadata, parameter string) bool {
	if cib.SecretName(parameter) {
		return true
	}
	if meta != nil {
		for i := range meta.Parameters {
			if meta.Parameters[i].Name == parameter {
				return meta.Parameters[i].Private
			}
		}
	}
	return false
}

// Marked goes by the metadata of agents, for sealing and for warnings: one that cannot be asked marks no parameter.
func Marked(metadata Metadata) cib.Private { return marked(metadata, false) }

// Suspected is Marked for masking: of an agent that cannot be asked each parameter may be private.
func Suspected(metadata Metadata) cib.Private { return marked(metadata, true) }

func marked(metadata Metadata, unknown bool) cib.Private {
	asked := map[[3]string]*agents.Metadata{}
	return func(r *cib.Resource, parameter string) bool {
		key := [3]string{r.Class, r.Provider, r.Type}
		meta, known := asked[key]
		if !known && metadata != nil {
			meta, _ = metadata(AgentName(r)) // nil, where it cannot be asked
			asked[key] = meta
		}
		return meta == nil && unknown || Private(meta, parameter)
	}
}

// StandsOpen ends what is said of a password or key in a parameter that is no reference.
const StandsOpen = "is a password or key and stands in the open"

// private names the passwords and keys that stand in the open in a resource itself. It warns only: configurations of old are full of them.
func (k *agentChecker) private(r *cib.Resource) {
	for _, x := range k.secrets.In(&cib.Object{Resource: r}) {
		if x.Owner == r.ID && x.Parameter {
			k.add(cib.Warning, x.Pos, r, fmt.Sprintf("\"crm secret adopt\" seals it; or put it into a file that only root may read, and write %s=ref:file:/etc/quorate/secrets/NAME", x.Name),
				"the value of %s "+StandsOpen, x.Name)
		}
	}
}
