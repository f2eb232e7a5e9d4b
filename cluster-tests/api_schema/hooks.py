"""Hooks of Schemathesis. Random names find nothing, so every other request names the data of `run.py`."""

import itertools

import schemathesis

KNOWN = {"namespace": "public", "group": "DEFAULT_GROUP", "name": "orders", "ip": "127.0.0.1", "port": 80}
# What would narrow such a request to nothing again.
FREE_TEXTS = {"application", "cluster", "content", "cursor", "metadata", "node", "tag", "text"}
TURNS = itertools.cycle([True, False])


@schemathesis.hook
def before_call(_context, case, _arguments):
    # The node would look up a random host name.
    if case.path.endswith("/instance") and isinstance(case.body, dict) and isinstance(case.body.get("ip"), str):
        case.body["ip"] = KNOWN["ip"]
    # A removal would leave nothing to find for the operations after it.
    if case.method.upper() != "DELETE" and isinstance(case.query, dict) and next(TURNS):
        case.query = {name: KNOWN.get(name, value) for name, value in case.query.items() if name not in FREE_TEXTS}
