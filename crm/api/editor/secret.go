package editor

import (
	"context"
	"crypto/pbkdf2"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/agents/sealed"
	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

// SecretName is the name under which a parameter of a resource is stored.
func SecretName(id, param string) string {
	name := id + "." + param
	if !cib.ValidName(name) {
		sum := sha256.Sum256([]byte(name))
		name = "parameter-" + hex.EncodeToString(sum[:12])
	}
	return name
}

// checkRounds makes each guess at a secret by its check value cost some 50 ms.
const checkRounds = 200_000

// secretCheck is the same for the same value of a secret, so that the cluster sees whether setting it anew changes it. Only those
// get it who may see passwords.
func secretCheck(cluster, name string, value []byte) []byte {
	sum, err := pbkdf2.Key(sha256.New, string(value), []byte("quorate secret check 1 "+cluster+" "+name), checkRounds, 32)
	if err != nil {
		return nil // it then counts as changed
	}
	return sum
}

// KeyTimeout is how long the key of a node that has just joined may take to be known.
const KeyTimeout = 15 * time.Second

// AwaitKeys returns a state in which the keys are known to which a secret for the nodes is sealed, or the newest one.
func AwaitKeys(ctx context.Context, cl *client.Client, st *command.State, nodes []string) (*command.State, error) {
	limited, cancel := context.WithTimeout(ctx, KeyTimeout)
	defer cancel()
	for len(keyless(st, nodes)) > 0 {
		next, err := cl.Wait(limited, st.Index, KeyTimeout)
		if limited.Err() != nil && ctx.Err() == nil {
			break
		}
		if err != nil {
			return nil, err
		}
		st = next
	}
	return st, nil
}

// keyless names the nodes whose key is missing for a secret. One that is for all reaches the others by itself once a member has it.
func keyless(st *command.State, nodes []string) (names []string) {
	known := 0
	for i := range st.Members {
		m := &st.Members[i]
		switch {
		case m.Removed || len(nodes) > 0 && !slices.Contains(nodes, m.Name):
		case len(m.Seal) == 0:
			names = append(names, m.Name)
		default:
			known++
		}
	}
	if len(nodes) == 0 && st.Feature >= command.Level2 && known > 0 {
		return nil
	}
	return names
}

// SealSecret seals a value to the nodes, all members where none are named.
func SealSecret(st *command.State, name string, nodes []string, value []byte) (*command.Secret, error) {
	set := &command.Secret{Name: name, All: len(nodes) == 0 && st.Feature >= command.Level2}
	if st.Feature >= command.Level2 {
		set.Check = secretCheck(st.ClusterID, name, value)
	}
	for _, node := range nodes {
		if st.Member(node) == nil {
			return nil, fmt.Errorf("no node is called %q", node)
		}
	}
	for i := range st.Members {
		m := &st.Members[i]
		if m.Removed || len(nodes) > 0 && !slices.Contains(nodes, m.Name) {
			continue
		}
		if len(m.Seal) == 0 && set.All {
			continue // it gets the secret by itself
		}
		if len(m.Seal) == 0 {
			return nil, fmt.Errorf("the key of node %s is not known: it must have run once; start it, or name the other nodes with --node", m.Name)
		}
		data, err := sealed.Seal(m.Seal, name, value)
		if err != nil {
			return nil, err
		}
		set.Sealed = append(set.Sealed, command.Sealed{Node: m.Name, Data: data})
	}
	if len(set.Sealed) == 0 {
		return nil, fmt.Errorf("the key of node %s is not known: it must have run once; start it, or name the other nodes with --node", strings.Join(keyless(st, nil), ", "))
	}
	return set, nil
}
