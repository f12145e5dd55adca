"""The judge has to find each kind of fault."""
import unittest

from judge import judge, parse

BEFORE = "Pacemaker n1 start app\nPacemaker n2 start geo\nPacemaker n1 start db\nPacemaker n2 start db\nlab n1 command run\n"


class TestJudge(unittest.TestCase):
    def test_traces(self) -> None:
        for trace, victim, fault in [
            ("Quorate n1 probe app\nPacemaker n1 monitor app\nQuorate n1 monitor app", None, None),
            ("lab n1 off -\nQuorate n1 fence -\nQuorate n2 start app", "n1", None),
            ("Quorate n2 start app", "n1", "at once"),
            ("Quorate n1 monitor app\nPacemaker n2 monitor geo\nQuorate n1 monitor app", None, "two managers"),
            ("Quorate n1 stop app", None, "no fault caused"),
            ("lab n1 off -\nQuorate n2 stop geo", "n1", "no fault caused"),
            ("lab n1 off -\nQuorate n2 stop db", "n1", "no fault caused"),
            ("Quorate n2 fence -", "n1", "no fault caused"),
        ]:
            with self.subTest(trace):
                found = judge(parse(BEFORE + trace), BEFORE.count("\n"), victim)
                self.assertEqual([fault in f for f in found] if fault else found, [True] if fault else [])


if __name__ == "__main__":
    unittest.main()
