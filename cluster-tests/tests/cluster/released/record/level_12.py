"""Gives a node the kinds of data that came with 0.9.0, and each kind of override. `level_12.rs` expects exactly these."""

import json
import urllib.request
from pathlib import Path
from typing import Any

from every_kind import PATIENT
from guarded import log_in
from node import Node, wait_for

STOCK = "name=stock&ip=10.0.1."


def fill_level_12(node: Node, folder: Path) -> None:
    node.wait_until_ready()
    wait_for("the administrator", lambda: log_in(node, "nacos"))
    node.call("POST /rollcall/users", username="author", password="password-of-author", roles="ROLE_ADMIN")
    missing_name(node)
    change_sets(node)
    overrides(node)
    sessions(node, folder / "sessions.json")
    node.command("backup", str(folder / "backup.jsonl"))


def listen(node: Node, name: str) -> None:
    """A long poll of a client with some copy. It counts as a listener for some seconds after its response."""
    headers = {"Long-Pulling-Timeout": "30000", "Long-Pulling-Timeout-No-Hangup": "true"}
    node.call("POST /nacos/v1/cs/configs/listener", headers, **{"Listening-Configs": f"{name}\2DEFAULT_GROUP\2{'0' * 32}\1"})


def missing_name(node: Node) -> None:
    """`lost` stays missing. `found` was, until its publication."""
    for name in ["lost", "found"]:
        listen(node, name)
    node.native("PUT", "configuration?name=found", content="1", baseVersion="0")
    node.native("DELETE", f"configuration?name=found&baseVersion={node.native('GET', 'configuration?name=found')['version']}")


def change_sets(node: Node) -> None:
    """Each topic is published as one set of `-a` and `-b`. Its second set changes `-a`, removes `-b`, and creates `-c`."""

    def second_set(topic: str) -> list[dict[str, Any]]:
        first = [{"name": f"{topic}-{file}", "baseVersion": "0", "content": "n: 1"} for file in "ab"]
        node.native("POST", "changes", items=first)
        a, b = (node.native("GET", f"configuration?name={topic}-{file}")["version"] for file in "ab")
        return [
            {"name": f"{topic}-a", "baseVersion": a, "content": "n: 2", "type": "yaml", "description": "价格"},
            {"name": f"{topic}-b", "baseVersion": b, "remove": True},
            {"name": f"{topic}-c", "baseVersion": "0", "content": "n: 2"},
        ]

    log_in(node, "author")
    node.native("POST", "changes", items=second_set("published"), note="größer")
    proposals = {topic: node.native("POST", f"proposal?name={topic}-a", items=second_set(topic))
                 for topic in ["open", "approved"]}
    items = second_set("stepwise")
    listen(node, "stepwise-a")
    node.native("POST", "rollout?name=stepwise-a", items=items, plan={"steps": ["1"], "wait": "1h", "timed": True})
    wait_for("the first step", lambda: node.native("GET", "rollout?name=stepwise-a")["chosen"] == 1)
    log_in(node, "nacos")
    approved = proposals["approved"]
    node.native("POST", f"proposal/approve?name=approved-a&id={approved['id']}", digest=approved["digest"])


def overrides(node: Node) -> None:
    """The instance 10.0.1.N gets the N-th kind. The last one is set through the API of Nacos."""
    for number in range(1, 7):
        enabled = str(number != 2).lower()
        node.call("POST /nacos/v1/ns/instance", serviceName="stock", ip=f"10.0.1.{number}", port="80", metadata=PATIENT,
                  enabled=enabled)
    node.native("PATCH", f"instances?{STOCK}1", action="disable", reason="größer", duration="1h")
    node.native("PATCH", f"instances?{STOCK}2", action="enable", reason="early")
    node.native("PATCH", f"instances?{STOCK}3", action="weight", weight=5, reason="faster")
    node.native("PATCH", f"instances?{STOCK}4", action="metadata", metadata={"track": "金丝雀"}, reason="canary")
    node.native("PATCH", f"instances?{STOCK}5", action="quarantine", reason="sick", duration="2h")
    node.call("PUT /nacos/v1/ns/instance", serviceName="stock", ip="10.0.1.6", port="80", weight="7", metadata=PATIENT)
    node.native("PUT", "guard?name=stock", keepFor="30s", reason="last-override")
    wait_for("the disk", lambda: node.has_written("operator-*", b"last-override")
             and node.has_written("ephemeral-*", b"10.0.1.6"))


def sessions(node: Node, file: Path) -> None:
    """Saves the cookies of two sessions of one user, of which one is signed out."""

    def call(method: str, body: object = None, **headers: str) -> str:
        data = json.dumps(body).encode() if body else None
        request = urllib.request.Request(f"{node.base}/rollcall/v1/session", data, headers | {"X-Rollcall-Request": "1"},
                                         method=method)
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request) as response:
            return str(response.headers["Set-Cookie"].partition(";")[0])

    cookies = {state: call("POST", {"username": "author", "password": "password-of-author"}) for state in ["open", "ended"]}
    call("DELETE", Cookie=cookies["ended"])
    file.write_text(json.dumps(cookies) + "\n", encoding="utf-8")
