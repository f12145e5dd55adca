#!/usr/bin/env python3
"""Ledgers with one thing wrong each: the judge has to find just that."""
import os, sys, unittest

import judge
import kinds


def ledger(text):
    records = []
    for i, line in enumerate(filter(None, map(str.strip, text.splitlines()))):
        node, resource, what, how = line.split()
        records.append((float(i), node, resource, what, how))
    return records


UP = """n1 fs start begins
n1 fs start 0
n1 vip start begins
n1 vip start 0
n1 nginx start begins
n1 nginx start 0
"""
DOWN = "\n".join(f"n1 {r} stop {how}" for r in ("nginx", "vip", "fs") for how in ("begins", "0")) + "\n"


class Judge(unittest.TestCase):
    def kinds(self, text, fault="standby", victim="n1", service=kinds.Nginx, begin=6, **more):
        records = ledger(text)
        return sorted({k for k, _ in judge.judge(records, service, [judge.Fault(fault, victim, begin, len(records), **more)])})

    def test_good(self):
        self.assertEqual(self.kinds(UP + DOWN + UP.replace("n1", "n2")), [])
        self.assertEqual(self.kinds(UP + "n1 - fence reboot\nn1 - power off\n" + UP.replace("n1", "n2"), "power-off"), [])

    def test_overlap(self):
        self.assertEqual(self.kinds(UP + UP.replace("n1", "n2")), ["overlap"])

    def test_order(self):
        self.assertEqual(self.kinds("n1 fs start begins\nn1 vip start begins\nn1 fs start 0\nn1 vip start 0\n"), ["order"])
        self.assertEqual(self.kinds(UP + "n1 fs stop begins\nn1 fs stop 0\n"), ["order"])

    def test_restart(self):
        self.assertEqual(self.kinds(UP + "n1 nginx stop begins\nn1 nginx stop 0\nn1 nginx start begins\nn1 nginx start 0\n", "crash", stops=()), ["restart"])
        self.assertEqual(self.kinds(UP + "n1 nginx stop begins\nn1 nginx stop 0\nn1 nginx start begins\nn1 nginx start 0\n", "kill", stops=("nginx",)), [])
        self.assertEqual(self.kinds(UP + "n1 nginx stop begins\nn1 nginx stop 0\n", victim="n2"), ["restart"])

    def test_fencing(self):
        self.assertEqual(self.kinds(UP + "n2 - fence reboot\n", "power-off"), ["fencing"])
        self.assertEqual(self.kinds(UP + "n1 - fence reboot\n", "standby"), ["fencing"])

    def test_quorum(self) -> None:
        self.assertEqual(self.kinds(UP + DOWN + UP, "quorum", victim="n2"), [])
        self.assertEqual(self.kinds(UP + DOWN + UP + DOWN + UP, "quorum"), ["restart"])
        self.assertEqual(self.kinds(UP + DOWN + "n1 - fence reboot\n", "quorum"), ["fencing"])

    def test_peer(self) -> None:
        self.assertEqual(self.kinds(UP + "n2 - fence reboot\n", "peer-off", victim="n2"), [])
        self.assertEqual(self.kinds(UP + "n2 - fence reboot\n" + DOWN + UP, "peer-off", victim="n2"), ["restart"])

    def test_migration(self):
        up = "n1 vm start begins\nn1 vm start 0\n"
        move = "n1 vm migrate_to begins\nn1 vm migrate_to 0\nn2 vm migrate_from begins\nn2 vm migrate_from 0\nn1 vm stop begins\nn1 vm stop 0\n"
        self.assertEqual(self.kinds(up + move, "move", service=kinds.Slow, begin=2), [])
        self.assertEqual(self.kinds(up + move + "n2 vm stop begins\nn2 vm stop 0\nn2 vm start begins\nn2 vm start 0\n", "move", service=kinds.Slow, begin=2), ["restart"])

    def test_promotion(self):
        self.assertEqual(self.kinds("n1 sl promote begins\nn1 dep start begins\nn1 sl promote 0\n", service=kinds.Slow, begin=0), ["order"])
        self.assertEqual(self.kinds("n1 sl promote begins\nn1 sl promote 0\nn2 sl promote begins\n", service=kinds.Slow, begin=0), ["overlap", "restart"])


if __name__ == "__main__":
    sys.dont_write_bytecode = True
    os.chdir(os.path.dirname(os.path.abspath(__file__)))
    unittest.main(verbosity=0)
