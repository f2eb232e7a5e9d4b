"""Hooks of Schemathesis. Random names find nothing, so every other request names the data of `tour.py`."""

import io
import itertools
import os
import zipfile

import schemathesis

KNOWN = {
    "namespace": "public", "group": "DEFAULT_GROUP", "name": "orders", "ip": "127.0.0.1", "port": 80,
    "resource": "public:DEFAULT_GROUP:naming/orders",
}
# What would narrow such a request to nothing again.
FREE_TEXTS = {"application", "cluster", "content", "cursor", "metadata", "node", "tag", "text"}
TURNS = itertools.cycle([True, False])


@schemathesis.hook
def before_call(_context, case, _arguments):
    # The node would look up a random host name.
    if case.path.endswith("/instance") and isinstance(case.body, dict) and isinstance(case.body.get("ip"), str):
        case.body["ip"] = KNOWN["ip"]
    if case.meta is None:  # The tour has made this request.
        return
    # The node is the receiver of its own webhooks. A text without a colon is no URL.
    url = case.body.get("url") if isinstance(case.body, dict) else None
    if isinstance(url, str) and (":" in url or len(url) % 2):
        case.body["url"] = os.environ["RECEIVER"]
    # A bridge leads only to the node itself, which refuses it. A list in place of the object could name other hosts too.
    if case.path.endswith("/bridge") and isinstance(case.body, (dict, list)):
        case.body = (case.body if isinstance(case.body, dict) else {}) | {"nodes": [os.environ["RECEIVER"]]}
    # The same for a site.
    if case.path.endswith("/site") and isinstance(case.body, (dict, list)):
        case.body = (case.body if isinstance(case.body, dict) else {}) | {"urls": [os.environ["RECEIVER"]]}
    # The same for the check URL in the plan of a rollout.
    for plan in case.body.values() if isinstance(case.body, dict) else []:
        if isinstance(plan, dict) and isinstance(plan.get("checkUrl"), str) and ":" in plan["checkUrl"]:
            plan["checkUrl"] = os.environ["RECEIVER"]
    # A removal would leave nothing to find for the operations after it.
    if case.method.upper() != "DELETE" and isinstance(case.query, dict) and next(TURNS):
        case.query = {name: KNOWN.get(name, value) for name, value in case.query.items() if name not in FREE_TEXTS}


@schemathesis.serializer("application/zip")
def as_zip(_context, value):
    """Random bytes are no zip file, so those of an even length become the content of one."""
    data = getattr(value, "data", value)
    data = data if isinstance(data, bytes) else str(data).encode(errors="replace")
    if len(data) % 2:
        return data
    packed = io.BytesIO()
    with zipfile.ZipFile(packed, "w") as archive:
        archive.writestr("DEFAULT_GROUP/imported", data)
    return packed.getvalue()
