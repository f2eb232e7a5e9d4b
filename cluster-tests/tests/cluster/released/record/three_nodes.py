"""Records stopped clusters of three nodes. `three_nodes.rs` and `restored_volumes/old_fork.rs` expect exactly these data."""

import json
import shutil
import signal
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from every_kind import connect_provider, operator_data, paused_rollout, replicated_data, users
from node import PORT, Node, wait_for

# A store has the addresses of its members, so the tests run their nodes at the same ones.
HOSTS = ["127.0.0.81", "127.0.0.82", "127.0.0.83"]


@contextmanager
def cluster(program: Path, home: Path) -> Iterator[list[Node]]:
    """Three voters, the leader first. They are killed at the end."""
    members = ",".join(f"{host}:{PORT}" for host in HOSTS)
    nodes = [Node(program, home / host, "--members", members, host=host) for host in HOSTS]

    def store() -> dict[str, object]:
        return dict(json.loads(nodes[0].call("GET /rollcall/store")))

    try:
        for node in nodes:
            node.wait_until_ready()
        wait_for("three voters", lambda: json.dumps(store()).count('"votes": true') == 3)
        leader = store()["leader"]
        yield sorted(nodes, key=lambda node: f"{node.host}:{PORT}" != leader)
    finally:
        for node in nodes:
            node.kill()


def publish(node: Node, name: str, content: str) -> None:
    wait_for(name, lambda: node.call("POST /nacos/v1/cs/configs", group="g", dataId=name, content=content) == "true")


def wait_until_served(nodes: list[Node], name: str, content: str) -> None:
    wait_for(name, lambda: all(node.call("GET /nacos/v1/cs/configs", group="g", dataId=name) == content for node in nodes))


def archive_all(nodes: list[Node], folder: Path) -> None:
    for node in nodes:
        node.archive_data(folder / f"{node.host}.zip")


def record_three_nodes(program: Path, home: Path, folder: Path) -> None:
    """The nodes stop one after the other, and the first one misses a publication."""
    folder.mkdir(exist_ok=True)
    with cluster(program, home) as nodes:
        leader, second, behind = nodes
        operator_data(leader)
        replicated_data(leader)
        users(leader, folder / "machine.token")
        if "\n  rollout " in leader.help("config"):
            paused_rollout(leader)
        connect_provider(leader)
        wait_for("the disks", lambda: all(node.has_written("ephemeral-*", b"10.0.0.4") for node in nodes))
        behind.stop()
        publish(leader, "last", "missed by one")
        second.stop()
        leader.stop()
    archive_all(nodes, folder)


def record_fork(program: Path, home: Path, folder: Path) -> None:
    """The leader comes back on a snapshot of its volume, and resumes its term. Only releases before 0.5.0 let it."""
    with cluster(program, home) as nodes:
        forked, *others = nodes
        publish(forked, "a", "night")
        wait_until_served(nodes, "a", "night")
        forked.process.send_signal(signal.SIGSTOP)
        snapshot = shutil.copytree(forked.data_dir, forked.home / "snapshot")
        forked.process.send_signal(signal.SIGCONT)
        for name in [*(f"day-{number}" for number in range(10)), "a"]:
            publish(forked, name, "day")
        wait_until_served(nodes, "a", "day")
        for node in nodes:
            node.kill()
        shutil.rmtree(forked.data_dir)
        snapshot.rename(forked.data_dir)
        # The others must not hold an election first.
        forked.process = forked.start()
        wait_for("its term", lambda: json.loads(forked.call("GET /rollcall/store"))["applied"] > 0)
        for node in others:
            node.process = node.start()
        for number in range(16):
            publish(forked, f"b-{number}", "new")
        wait_until_served(nodes, "b-15", "new")
        wait_until_served([forked], "a", "night")
        wait_until_served(others, "a", "day")
        for node in reversed(nodes):
            node.stop()
    archive_all(nodes, folder)
    (folder / "forked.txt").write_text(f"{forked.host}\n", encoding="utf-8")
