"""Changes instances and checks lists in the background, while a node is killed and starts again."""

import contextlib
import json
import random
import threading
from concurrent.futures import ThreadPoolExecutor
from typing import Self

from .servers import START_SECONDS, Process, request, wait_until

PAUSE_SECONDS = 0.02
NEVER_SILENT = json.dumps({"preserved.heart.beat.timeout": "600000", "preserved.ip.delete.timeout": "600000"})


class Traffic:
    """In each step registers a new instance at a node that stays, and reads a random service there and at the other node."""

    def __init__(self, staying: list[Process], restarting: Process, prefix: str, n_services: int, n_hosts: int) -> None:
        self.n_registered = self.n_lists = self.n_short = 0
        self._staying, self._restarting = staying, restarting
        self._prefix, self._n_services, self._n_hosts = prefix, n_services, n_hosts
        self._ended = threading.Event()

    def __enter__(self) -> Self:
        self._running = ThreadPoolExecutor(1).submit(self._run)
        return self

    def __exit__(self, *_: object) -> None:
        """Raises the error of a node that stays."""
        self._ended.set()
        self._running.result()

    def wait_for_changes(self) -> None:
        wanted = self.n_registered + 50
        wait_until(lambda: self.n_registered >= wanted or self._running.done(), START_SECONDS, 0.1)

    def _run(self) -> None:
        while not self._ended.wait(PAUSE_SECONDS):
            node, name = random.choice(self._staying), f"new-{self.n_registered}"
            request(node.port, "/nacos/v1/ns/instance", serviceName=name, ip="127.0.0.1", port="1", metadata=NEVER_SILENT)
            self.n_registered += 1
            self._check_list(node)
            # It may be down, or refuse.
            with contextlib.suppress(OSError):
                self._check_list(self._restarting)

    def _check_list(self, node: Process) -> None:
        name = f"{self._prefix}-{random.randrange(self._n_services)}"
        hosts = json.loads(request(node.port, f"/nacos/v1/ns/instance/list?serviceName={name}"))["hosts"]
        self.n_lists += 1
        self.n_short += len(hosts) < self._n_hosts
