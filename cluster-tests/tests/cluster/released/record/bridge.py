"""Lets a node run a bridge. It has a `data_dir` of its own, because a bridge takes over all writes of configurations."""

import subprocess

from neighbours import HOST, NACOS_PORT, PORT_BEHIND_NACOS
from node import Node, wait_for

ADMIN_PASSWORD = "password-of-nacos"


def start_bridge(node: Node) -> None:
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
    finally:
        node.kill()
        nacos.kill()
        nacos.wait()
