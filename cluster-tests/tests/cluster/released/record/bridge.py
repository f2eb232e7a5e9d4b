"""Lets a node run a bridge. It has a `data_dir` of its own, because a bridge takes over all writes of configurations."""

import subprocess
import urllib.request
from collections.abc import Callable

from neighbours import HOST, NACOS_PORT, PORT_BEHIND_NACOS
from node import Node, wait_for

ADMIN_PASSWORD = "password-of-nacos"


def run_bridge(node: Node, fill: Callable[[Node], None]) -> None:
    """Kills the node at the end."""
    home = node.home / "nacos"
    home.mkdir()
    address = ["--bind", HOST, "--port", str(PORT_BEHIND_NACOS), "--grpc-port", str(NACOS_PORT + 1000)]
    nacos = subprocess.Popen([node.program, *address, "--admin-password", ADMIN_PASSWORD], cwd=home)

    def publish(name: str) -> bool:
        return node.call("POST /nacos/v1/cs/configs", dataId=name, group="SHOP", content="a: 1") == "true"

    def has_started() -> bool:
        urls = [f"http://{HOST}:{NACOS_PORT}/nacos"]
        return bool(node.native("POST", "bridge", nodes=urls, namespaces=["dev"], user="nacos", password=ADMIN_PASSWORD))

    try:
        wait_for("a leader", lambda: publish("only-here"))
        wait_for("the bridge", has_started)
        wait_for("a write through the bridge", lambda: publish("on-both-sides"))
        if "\n  push " in node.help("bridge"):
            fill(node)
    finally:
        node.kill()
        nacos.kill()
        nacos.wait()


def call_nacos(node: Node, method: str, path: str) -> str:
    return node.send(urllib.request.Request(f"http://{HOST}:{NACOS_PORT}/nacos/v1/{path}", method=method))


def hold_removals(node: Node) -> None:
    """Nacos removes two configurations and two persistent instances. The first of each uses up the allowance."""

    def at_nacos(method: str, name: str) -> None:
        instance = f"ns/instance?serviceName={name}&ip=127.0.0.78&port=1&ephemeral=false"
        for path in [f"cs/configs?group=SHOP&dataId={name}&content=1", instance]:
            call_nacos(node, method, path)

    def n_copies(name: str) -> int:
        instances = node.call("GET /nacos/v1/ns/instance/list", serviceName=name)
        configurations = node.native("GET", "configurations")["items"]
        return ("127.0.0.78" in instances) + [item["name"] for item in configurations].count(name)

    def n_held() -> int:
        findings = node.native("GET", "bridge/status?fresh=true")["findings"]
        return sum(finding["count"] for finding in findings if finding["kind"] == "heldRemovals")

    at_nacos("POST", "removed")
    at_nacos("POST", "held")
    wait_for("the copies", lambda: n_copies("removed") == n_copies("held") == 2)
    at_nacos("DELETE", "removed")
    wait_for("the first removals", lambda: n_copies("removed") == 0)
    at_nacos("DELETE", "held")
    wait_for("the holds", lambda: n_held() == 2)
    wait_for("the disk", lambda: node.has_written("ephemeral-*", b"held"))
