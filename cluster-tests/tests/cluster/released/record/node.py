"""One node of the release that is recorded."""

import subprocess
import time
import urllib.parse
import urllib.request
from collections.abc import Callable
from pathlib import Path

# The tests replace this address in the names of the files by that of their node.
HOST, PORT = "127.0.0.77", 8848


def wait_for(what: str, is_done: Callable[[], bool]) -> None:
    deadline = time.monotonic() + 120
    while time.monotonic() < deadline:
        try:
            if is_done():
                return
        except OSError:
            pass  # The node is starting.
        time.sleep(0.1)
    raise TimeoutError(what)


class Node:
    def __init__(self, program: Path, home: Path) -> None:
        self.program, self.home, self.data_dir = program, home, home / "data"
        self.address = ["--bind", HOST, "--port", str(PORT)]
        self.process = subprocess.Popen([program, *self.address, "--ephemeral-copy", "1s"], cwd=home)

    def call(self, request: str, headers: dict[str, str] | None = None, **parameters: str) -> str:
        method, path = request.split()
        url = f"http://{HOST}:{PORT}{path}?{urllib.parse.urlencode(parameters)}"
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with opener.open(urllib.request.Request(url, method=method, headers=headers or {})) as response:
            return str(response.read().decode())

    def output(self, *arguments: str) -> str:
        """What the program prints for exactly these arguments."""
        done = subprocess.run([self.program, *arguments], cwd=self.home, stdout=subprocess.PIPE, text=True, check=True)
        return done.stdout

    def help(self, *words: str) -> str:
        """The help of a command, with all of its flags and subcommands."""
        return self.output(*words, "--help-all" if "--help-all" in self.output("-h") else "-h")

    def command(self, *arguments: str) -> str:
        """Runs a command beside this node."""
        return self.output(*arguments, *self.address)

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()
