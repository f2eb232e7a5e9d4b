"""Runs a node and a load in two network namespaces of their own, with a link of 1 Gbit/s between them."""

import contextlib
import os
import shlex
import subprocess
import tempfile
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

from .servers import PORT, Process, Server, ServerError

# From the range for documentation. The namespaces have no route to anywhere else.
NODE_IP, LOAD_IP = "192.0.2.1", "192.0.2.2"
# With a smaller burst, the timer of the kernel would keep the rate below the limit.
SHAPING = "tbf rate 1gbit burst 128kb latency 50ms"


def _run(command: str) -> None:
    try:
        subprocess.run(command.split(), capture_output=True, text=True, check=True)
    except (OSError, subprocess.CalledProcessError) as error:
        reason = getattr(error, "stderr", None) or error
        raise ServerError(f"the step link needs root and iproute2: {command}: {reason}") from error


@contextlib.contextmanager
def _namespaces() -> Iterator[tuple[str, str]]:
    of_node, of_load = (f"rollcall-bench-{os.getpid()}-{side}" for side in ("node", "load"))
    with contextlib.ExitStack() as stack:
        for name in (of_node, of_load):
            _run(f"ip netns add {name}")
            stack.callback(_run, f"ip netns delete {name}")
        _run(f"ip -n {of_node} link add wire type veth peer name wire netns {of_load}")
        for name, address in ((of_node, NODE_IP), (of_load, LOAD_IP)):
            _run(f"ip -n {name} address add {address}/24 dev wire")
            _run(f"ip -n {name} link set wire up")
            _run(f"ip -n {name} link set lo up")
            _run(f"tc -n {name} qdisc add dev wire root {SHAPING}")
        yield of_node, of_load


@contextlib.contextmanager
def behind_link(server: Server, scratch: Path) -> Iterator[tuple[list[str], list[str]]]:
    """Starts a node of Rollcall. Yields the words before `regload`, and the arguments by which it finds the node."""
    with _namespaces() as (of_node, of_load), tempfile.TemporaryDirectory(dir=scratch) as directory:
        command = server.command.replace("--bind 127.0.0.1", f"--bind {NODE_IP} --auth off")
        inside = replace(server, command=f"exec ip netns exec {of_node} bash -c {shlex.quote(command)}")
        node = Process(inside, PORT, Path(directory), scratch / "bench-server.log", {})
        node.start()
        try:
            yield ["ip", "netns", "exec", of_load], ["--target", f"{NODE_IP}:{PORT}", "--pid", str(node.pid())]
        finally:
            node.end()
