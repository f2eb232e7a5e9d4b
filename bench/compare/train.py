"""Gives an instrumented program the work of a real cluster, for profile-guided optimisation. See scripts/build-release.sh.

A function that is not called here is compiled as without a profile. A branch that is not taken counts as rare.
"""

import contextlib
import json
import signal
import socket
import struct
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from . import restart, servers
from .loads import Kind, loads
from .servers import Process, ServerError, request, targets, wait_until

DNS_OFFSET = 2
WRITERS = 32


def run_regload(regload: Path, target: list[str], arguments: str) -> None:
    subprocess.run([regload, *target, *arguments.split()], stdout=subprocess.DEVNULL, check=True)


def at_one_node(regload: Path, target: list[str], kinds: set[Kind]) -> None:
    """The loads of the benchmark: naming, and reads of configurations."""
    for load in loads(seconds=1.5, warmup=0, quick=True):
        if load.kinds <= kinds and load.step != "cluster":
            run_regload(regload, target, load.arguments)


def spread_over(regload: Path, nodes: list[Process]) -> None:
    """Each node forwards, owns and replicates at the same time. Only a deployment of full size has long filtered pushes."""
    for load in loads(seconds=1.5, warmup=0, quick=False):
        if load.step == "deployment" or (load.step == "cluster" and load.nodes == len(nodes)):
            run_regload(regload, targets(nodes), load.rehearsed().arguments)


def store(nodes: list[Process]) -> None:
    def write_and_read(number: int) -> None:
        port, name = nodes[number % len(nodes)].port, f"app-{number % 1500}"
        content = "".join(f"key{line}: value {number}\n" for line in range(20 + number % 400))
        request(port, "/nacos/v1/cs/configs", dataId=f"{name}.yaml", group="DEFAULT_GROUP", content=content)
        for _ in range(4):
            request(port, f"/nacos/v1/cs/configs?dataId={name}.yaml&group=DEFAULT_GROUP")
        # Health checks go to this address, so it is one of loopback.
        request(port, "/nacos/v1/ns/instance", serviceName=name, ip="127.0.0.1", port=str(port), ephemeral="false")

    def has_leader() -> bool:
        return all(json.loads(request(node.port, "/rollcall/store"))["leader"] for node in nodes)

    if not wait_until(has_leader, servers.START_SECONDS, 0.1):
        raise ServerError("the store has no leader")
    with ThreadPoolExecutor(WRITERS) as writers:
        list(writers.map(write_and_read, range(2500)))


def dns(node: Process) -> None:
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as client:
        client.settimeout(1)
        client.connect(("127.0.0.1", node.port + DNS_OFFSET))
        for number in range(20_000):
            label, kind = f"app-{number % 1600}".encode(), (1, 1, 28, 33)[number % 4]
            name = bytes([len(label)]) + label + b"\x05nacos\0"
            client.send(struct.pack("!6H", number, 0x100, 1, 0, 0, 0) + name + struct.pack("!2H", kind, 1))
            with contextlib.suppress(TimeoutError):
                client.recv(4096)


def operators(node: Process) -> None:
    for _ in range(10):
        for path in ("overview", "services", "instances", "clients", "configurations", "events", "search?q=10.0.0.1"):
            request(node.port, f"/rollcall/v1/{path}")
        request(node.port, "/nacos/actuator/prometheus")


def end_gracefully(node: Process) -> None:
    """Only then does a program write its profile."""
    status = node.end(signal.SIGTERM)
    if status != 0 or b"panicked" in node.log.read_bytes():
        raise ServerError(f"a node has panicked, or ended with the status {status}; {node.log} has its output")


def main(program: Path, regload: Path, scratch: Path) -> None:
    with servers.cluster(servers.rollcall_with_logins(program), 1, scratch) as [node]:
        at_one_node(regload, [*node.target(), "--token", servers.token_of_a_client(node.port)], {Kind.RATE})
        end_gracefully(node)
    with servers.cluster(servers.rollcall(servers.ROLLCALL, program), 3, scratch) as nodes:
        spread_over(regload, nodes)
        for node in nodes:
            end_gracefully(node)
    flags = f"--dns-port $((PORT + {DNS_OFFSET})) --dns-rate-limit 100000000"
    with servers.cluster(servers.rollcall(servers.ROLLCALL, program, flags), 3, scratch) as nodes:
        *others, last = nodes
        at_one_node(regload, last.target(), {Kind.RATE, Kind.PUSH})
        run_regload(regload, last.target(), "http-beat --full --duration 1 --warmup 0")
        store(nodes)
        dns(last)
        with restart.holding(regload, others, "--conns 100 --services 5000 --instances-per 10"):
            operators(last)
            end_gracefully(last)
            last.start()
            last.wait_until_serving()
        for node in nodes:
            end_gracefully(node)


if __name__ == "__main__":
    try:
        main(*(Path(argument).absolute() for argument in sys.argv[1:]))
    except (ServerError, subprocess.CalledProcessError) as error:
        sys.exit(f"error: {error}")
