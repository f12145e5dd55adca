package backup

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// dropOld removes the backups of a cluster but for the one that was just made, the newest, and, for each resource that has data to back up, the
// newest that have its data: backups without them must not push out those with them.
func dropOld(dir, made string, keep int, resources []string) error {
	list, err := InFolder(dir)
	if err != nil {
		return err
	}
	cluster := made[:strings.LastIndexByte(made, '-')]
	list = slices.DeleteFunc(list, func(b File) bool { return b.Cluster != cluster })
	newer := map[string]int{} // backups with the data of a resource
	for i, b := range slices.Backward(list) {
		needed := i >= len(list)-keep || filepath.Base(b.File) == made
		for _, resource := range b.Data {
			newer[resource]++
			needed = needed || newer[resource] <= keep && slices.Contains(resources, resource)
		}
		if needed {
			continue
		}
		for _, resource := range b.Data {
			if err := os.Remove(dataFile(b.File, resource)); err != nil {
				return err
			}
		}
		if err := os.Remove(b.File); err != nil {
			return err
		}
	}
	return nil
}
