#!/usr/bin/env python3
"""Ledgers and answers with one thing wrong each: that has to be counted, and nothing else."""
import unittest

from counts import Fault, Rules, chain, findings, late_writes
from machines import Record
from writers import Ack, Writer, row

RULES = Rules(("vg", "lvfs"), {}, chain("vg", "lvfs"))


def ledger(*parts: str) -> list[Record]:
    """Line N is written in second N."""
    lines = [line.split() for part in parts for line in part.split(";")]
    return [(float(at), node, resource, operation, phase) for at, (node, resource, operation, phase) in enumerate(lines)]


def start(node: str) -> str:
    return f"{node} vg start begins; {node} vg start 0; {node} lvfs start begins; {node} lvfs start 0"


def stop(node: str) -> str:
    return f"{node} lvfs stop begins; {node} lvfs stop 0; {node} vg stop begins; {node} vg stop 0"


def fence(node: str) -> str:
    return f"{node} - fence reset; {node} - power off"


class Stored(Writer):
    def read(self, address: str) -> bytes:
        return row(0) + b"\0" * 10 + row(2)


class Counts(unittest.TestCase):
    def test_ledgers(self) -> None:
        fenced, leaves = Fault("panic", "alpha", 4, fenced=True), Fault("reboot", "alpha", 4)
        harmless = Fault("crash", "alpha", 4, stops=())
        for name, fault, parts, want in (
            ("failover", fenced, [fence("alpha"), start("beta")], set()),
            ("handover", leaves, [stop("alpha"), start("beta")], set()),
            ("the reset comes late", fenced, [start("beta"), fence("alpha")], {"overlap"}),
            ("fenced twice", fenced, [fence("alpha"), start("beta"), fence("alpha")], {"fencing"}),
            ("both are fenced", fenced, [fence("alpha"), fence("beta"), start("beta")], {"fencing"}),
            ("fenced for a reboot", leaves, [stop("alpha"), fence("alpha"), start("beta")], {"fencing"}),
            ("not fenced", fenced, [stop("alpha"), start("beta")], {"failed"}),
            ("the survivor restarts", fenced, [fence("alpha"), start("beta"), stop("beta"), start("beta")], {"restart"}),
            ("a restart for nothing", harmless, [stop("alpha"), start("alpha")], {"restart"}),
            ("a stop fails", leaves, ["alpha lvfs stop begins; alpha lvfs stop 1"], {"failed"}),
            ("out of order", leaves, ["alpha vg stop begins"], {"order"}),
        ):
            with self.subTest(name):
                self.assertEqual({kind for kind, _ in findings(ledger(start("alpha"), *parts), RULES, [fault])}, want)

    def test_late_writes(self) -> None:
        records = ledger(start("alpha"), start("beta"))
        self.assertFalse(late_writes(records, "vg", [Ack(1, "alpha", 3.5, 4.5), Ack(2, "beta", 3.9, 8), Ack(3, "beta", 8, 9)]))
        self.assertEqual(len(late_writes(records, "vg", [Ack(1, "alpha", 4.5, 4.6)])), 1)

    def test_lost(self) -> None:
        writer = Stored("test", {"alpha": ""})
        writer.acks = [Ack(number, "alpha", 0, 0) for number in range(4)]
        self.assertEqual(writer.lost(), {1, 3})


if __name__ == "__main__":
    unittest.main()
