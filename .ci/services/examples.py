"""The files of examples/, which the guides show, with the names and addresses of the lab in place of theirs."""
import os
import re

FOLDER = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../examples")

# The service address of the lab.
ADDRESS = "10.77.0.50"


def postgresql_bin() -> str:
    """The folder with the programs of the newest PostgreSQL on this computer."""
    return "/usr/lib/postgresql/" + max(os.listdir("/usr/lib/postgresql"), key=int) + "/bin"


def for_lab(text: str) -> str:
    """Adapts what any reader of a guide has to adapt, and has the agents write the ledger."""
    text = re.sub(r"/usr/lib/postgresql/\d+/bin", lambda _: postgresql_bin(), text)
    for theirs, ours in (("ocf:heartbeat:", "ocf:noted:"), ("alpha beta gamma", "@NODES@"),
                         ("10.0.0.100", ADDRESS), ("10.0.0.", "10.77.0.")):
        text = text.replace(theirs, ours)
    return text


def read(name: str) -> str:
    with open(os.path.join(FOLDER, name)) as f:
        return for_lab(f.read())
