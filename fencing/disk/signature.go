package disk

import (
	"bytes"
	"errors"
	"io"
)

// signature is a mark that a format leaves at a fixed place.
type signature struct {
	name   string
	marks  []string // any of these, for both byte orders or several versions
	places func(size int64) []int64
}

const kib = 1 << 10

// at gives places counted from the start of a device.
func at(offsets ...int64) func(int64) []int64 { return func(int64) []int64 { return offsets } }

// beforeEnd gives a place counted back from the last multiple of unit that the device has.
func beforeEnd(back, unit int64) func(int64) []int64 {
	return func(size int64) []int64 { return []int64{size/unit*unit - back} }
}

var raidMarks = []string{"\xfc\x4e\x2b\xa9", "\xa9\x2b\x4e\xfc"}

// signatures are those of what is usually found on shared storage. The short ones come last, so that they do not give
// their name to something else.
var signatures = []signature{
	{"a shared disk for fencing, which a cluster may be using", []string{magic}, at(0)},
	{"an LVM physical volume", []string{"LABELONE"}, at(0, 512, 1024, 1536)},
	{"a LUKS volume", []string{"LUKS\xba\xbe"}, at(0)},
	{"a GPT partition table", []string{"EFI PART"}, at(512, 4*kib)},
	{"a GPT partition table", []string{"EFI PART"}, func(size int64) []int64 { return []int64{size - 512, size - 4*kib} }},
	{"a RAID member", raidMarks, at(0, 4*kib)},
	{"a RAID member", raidMarks, beforeEnd(8*kib, 4*kib)},
	{"a RAID member", raidMarks, beforeEnd(64*kib, 64*kib)},
	{"a DRBD device", []string{"\x83\x74\x02\x6b", "\x83\x74\x02\x6c", "\x83\x74\x02\x6d"}, beforeEnd(4*kib-60, 4*kib)},
	{"swap space", []string{"SWAPSPACE2", "SWAP-SPACE", "S1SUSPEND"}, at(4*kib-10, 8*kib-10, 16*kib-10, 64*kib-10)},
	{"an XFS file system", []string{"XFSB"}, at(0)},
	{"a Btrfs file system", []string{"_BHRfS_M"}, at(64*kib + 64)},
	{"a GFS2 file system", []string{"\x01\x16\x19\x70"}, at(64 * kib)},
	{"an OCFS2 file system", []string{"OCFSV2"}, at(kib, 2*kib, 4*kib, 8*kib)},
	{"a ZFS pool", []string{"\x11\x7a\x0c\xb1\x7a\xda\x10\x02", "\x02\x10\xda\x7a\xb1\x0c\x7a\x11"}, at(128*kib-40, 384*kib-40)},
	{"an Oracle ASM disk", []string{"ORCLDISK"}, at(32)},
	{"a Ceph device", []string{"bluestore block device"}, at(0)},
	{"a bcache device", []string{"\xc6\x85\x73\xf6\x4e\x1a\x45\xca"}, at(4*kib + 24)},
	{"a VDO volume", []string{"dmvdo001"}, at(0)},
	{"a Stratis pool", []string{"!Stra0tis"}, at(512+4, 9*512+4)},
	{"a VMFS volume", []string{"\x0d\xd0\x01\xc0"}, at(1024 * kib)},
	{"an F2FS file system", []string{"\x10\x20\xf5\xf2"}, at(kib)},
	{"a JFS file system", []string{"JFS1"}, at(32 * kib)},
	{"a ReiserFS file system", []string{"ReIsEr"}, at(8*kib+52, 64*kib+52)},
	{"an ISO 9660 or UDF file system", []string{"CD001", "BEA01"}, at(32*kib + 1)},
	{"a SquashFS file system", []string{"hsqs"}, at(0)},
	{"a qcow2 image", []string{"QFI\xfb"}, at(0)},
	{"an ext2, ext3 or ext4 file system", []string{"\x53\xef"}, at(kib + 56)},
	{"a DOS partition table, or a FAT or NTFS file system", []string{"\x55\xaa"}, at(510)},
}

// findSignature names what a device of that size holds; "" = nothing known. It reads whole aligned blocks, as direct
// input requires.
func findSignature(r io.ReaderAt, size int64) (string, error) {
	for _, s := range signatures {
		for _, place := range s.places(size) {
			if place < 0 || place >= size {
				continue
			}
			block := buffer(align)
			if _, err := r.ReadAt(block, place/align*align); err != nil && !errors.Is(err, io.EOF) && place/align*align+align <= size {
				return "", err
			}
			for _, mark := range s.marks {
				if bytes.HasPrefix(block[place%align:], []byte(mark)) {
					return s.name, nil
				}
			}
		}
	}
	return "", nil
}
