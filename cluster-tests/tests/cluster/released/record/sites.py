"""Lets a node borrow from another site. `sites.rs` expects exactly these data."""

import json
import subprocess
import urllib.request
from pathlib import Path

from neighbours import HOST
from node import Node, wait_for

WEST_PORT = 8868
WEST = f"http://{HOST}:{WEST_PORT}"
TOKEN = "operator-token-of-west"


def start_west(node: Node) -> subprocess.Popen[bytes]:
    home = node.home / "west"
    home.mkdir()
    (home / "token").write_text(TOKEN, encoding="utf-8")
    address = ["--bind", HOST, "--port", str(WEST_PORT)]
    short_grace = ["--orphan-gone", "1s", "--orphan-unreachable", "1s", "--orphan-slow-extra", "0s"]
    return subprocess.Popen([node.program, *address, *short_grace, "--operator-token-file", "token"], cwd=home)


def drain(node: Node, listed: Path) -> None:
    """Leaves one drain and the tombstone of another. A drain lasts a year at most, so the test sets its clock back."""
    node.native("POST", "namespace?namespace=drained", name="drained")
    for namespace in ["public", "drained"]:
        node.native("PUT", f"drain?namespace={namespace}", duration="365d")
    node.native("DELETE", "drain?namespace=public")
    listed.write_text(json.dumps(node.native("GET", "drains")["drains"]), encoding="utf-8")
    node.restart()


def fill_sites(node: Node, backup: Path) -> None:
    """Kills the node at the end."""

    def set_site(name: str) -> bool:
        path = f"site?name={name}"
        return bool(node.native("PUT", path, urls=[WEST], namespaces=["public"], token=TOKEN, allowOpenAccess=True))

    def has_read_orders() -> bool:
        # Each registration also counts as a heartbeat.
        node.send(urllib.request.Request(f"{WEST}/nacos/v1/ns/instance?serviceName=orders&ip=10.2.0.1&port=80", method="POST"))
        return bool(node.native("GET", "sites")["sites"][0]["lists"][0]["instances"])

    west = start_west(node)
    try:
        wait_for("the site", lambda: set_site("west"))
        wait_for("its lists", has_read_orders)
        # A graceful shutdown saves the lists.
        node.restart()
        wait_for("a second site", lambda: set_site("removed"))
        node.native("DELETE", "site?name=removed")
        node.native("PUT", "fallback?namespace=public", sources=[{"namespace": "public", "site": "west"}])
        node.command("backup", str(backup))
        if "\n  drain " in node.help("sites"):
            drain(node, backup.with_name("drains.json"))
    finally:
        node.kill()
        west.kill()
        west.wait()
