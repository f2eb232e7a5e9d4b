"""Kills one node of a loaded cluster, and measures how long it needs until it serves again."""

import contextlib
import math
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path

from . import servers
from .loads import Load
from .servers import Process, Server, ServerError, targets, wait_until
from .traffic import Traffic

PREFIX = "held"
FILL_SECONDS = 600
# Longest time between two disk snapshots while instances change.
SNAPSHOT_SECONDS = 5


def measure(server: Server, regload: Path, load: Load, scratch: Path) -> dict[str, float]:
    """The clients are at the other nodes. `wrong` counts short lists, and what the node lacks when it begins to serve."""
    with servers.cluster(server, load.nodes, scratch) as [*others, node], holding(regload, others, load.arguments) as expected:
        wait_for_snapshots([*others, node])
        with Traffic(others, node, PREFIX, *shape(load.arguments)) as traffic:
            node.end()
            traffic.wait_for_changes()
            expected_at_start, began = expected + traffic.n_registered, time.monotonic()
            node.start()
            node.wait_until_serving()
            seconds = time.monotonic() - began
            lacking = max(0, expected_at_start - metric(node, "rollcall_instances"))
            traffic.wait_for_changes()
        if not wait_until(lambda: metric(node, "rollcall_instances") == expected + traffic.n_registered, SNAPSHOT_SECONDS, 0.1):
            raise ServerError("the node that has started again has other instances than were registered")
        return {"restart_s": seconds, "wrong": lacking + traffic.n_short, "lists": traffic.n_lists}


def shape(arguments: str) -> tuple[int, int]:
    """The number of services in arguments of `regload`, and of the instances of each."""
    words = arguments.split()
    return int(words[words.index("--services") + 1]), int(words[words.index("--instances-per") + 1])


@contextlib.contextmanager
def holding(regload: Path, nodes: list[Process], arguments: str) -> Iterator[int]:
    """Registers instances by `regload hold`, and keeps them. Yields their number when these nodes have all."""
    expected = math.prod(shape(arguments))
    command = [str(regload), *targets(nodes), "--prefix", PREFIX, "hold", "--hold", "3600", *arguments.split()]

    def have_all() -> bool:
        return all(metric(node, "rollcall_instances") >= expected for node in nodes)

    with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as clients:
        try:
            wait_until(lambda: have_all() or clients.poll() is not None, FILL_SECONDS, 0.5)
            if not have_all():
                raise ServerError(f"the nodes have not got {expected:,} instances")
            yield expected
        finally:
            clients.kill()


def wait_for_snapshots(nodes: list[Process]) -> None:
    """Waits until each node has written its last disk snapshot, which would take processor time from the start."""

    def are_at_rest() -> bool:
        return all(metric(node, "rollcall_copy_age_seconds") > SNAPSHOT_SECONDS for node in nodes)

    if not wait_until(are_at_rest, FILL_SECONDS, 0.5):
        raise ServerError("the nodes do not come to rest")


def metric(node: Process, name: str) -> float:
    """The sum over all labels."""
    lines = servers.request(node.port, "/nacos/actuator/prometheus").decode().splitlines()
    return sum(float(line.rpartition(" ")[2]) for line in lines if line.startswith((f"{name} ", f"{name}{{")))
