"""One node of the release that is recorded."""

import json
import os
import subprocess
import time
import urllib.error
import urllib.parse
import urllib.request
import zipfile
from collections.abc import Callable
from pathlib import Path
from typing import Any

from neighbours import LOGIN_FLAGS

# The tests replace this address in the names of the files by that of their node.
HOST, PORT = "127.0.0.77", 8848
BASE = f"http://{HOST}:{PORT}"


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
    def __init__(self, program: Path, home: Path, *flags: str, host: str = HOST) -> None:
        home.mkdir(parents=True, exist_ok=True)
        self.program, self.home, self.data_dir = program, home, home / "data"
        self.host, self.base = host, f"http://{host}:{PORT}"
        self.address = ["--bind", host, "--port", str(PORT)]
        self.flags = flags
        self.token = ""
        self.process = self.start()

    def start(self) -> subprocess.Popen[bytes]:
        logins = LOGIN_FLAGS if self.has_command("groups") else []
        return subprocess.Popen([self.program, *self.address, "--ephemeral-copy", "1s", *logins, *self.flags], cwd=self.home)

    def wait_until_ready(self) -> None:
        wait_for("readiness", lambda: bool(self.call("GET /nacos/v1/console/health/readiness")))

    def stop(self) -> None:
        self.process.terminate()
        self.process.wait()

    def restart(self) -> None:
        self.stop()
        self.process = self.start()
        self.wait_until_ready()

    def has_command(self, name: str) -> bool:
        return f"\n  {name} " in self.help()

    def has_native_api(self) -> bool:
        return self.has_command("why")

    def has_written(self, files: str, text: bytes) -> bool:
        return any(text in file.read_bytes() for file in self.data_dir.glob(files))

    def native(self, method: str, path: str, **body: object) -> Any:
        """Calls the native API."""
        data = json.dumps(body).encode() if body else None
        return json.loads(self.send(urllib.request.Request(f"{self.base}/rollcall/v1/{path}", data, method=method)) or "null")

    def send(self, request: urllib.request.Request) -> str:
        if self.token:
            request.add_header("Authorization", f"Bearer {self.token}")
        try:
            with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request) as response:
                return str(response.read().decode())
        except urllib.error.HTTPError as refusal:
            raise OSError(f"{request.full_url}: {refusal.read().decode()}") from refusal

    def call(self, request: str, headers: dict[str, str] | None = None, **parameters: str) -> str:
        method, path = request.split()
        url = f"{self.base}{path}?{urllib.parse.urlencode(parameters)}"
        return self.send(urllib.request.Request(url, method=method, headers=headers or {}))

    def output(self, *arguments: str, **variables: str) -> str:
        """What the program prints for exactly these arguments."""
        command, environment = [str(self.program), *arguments], {**os.environ, "XDG_CONFIG_HOME": str(self.home), **variables}
        return subprocess.run(command, cwd=self.home, env=environment, stdout=subprocess.PIPE, text=True, check=True).stdout

    def help(self, *words: str) -> str:
        """The help of a command, with all of its flags and subcommands."""
        return self.output(*words, "--help-all" if "--help-all" in self.output("-h") else "-h")

    def command(self, *arguments: str) -> str:
        """Runs a command beside this node."""
        return self.output(*arguments, *self.address)

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()

    def archive_data(self, file: Path) -> None:
        file.parent.mkdir(parents=True, exist_ok=True)
        with zipfile.ZipFile(file, "w", zipfile.ZIP_DEFLATED, compresslevel=9) as archive:
            for path in sorted(self.data_dir.rglob("*")):
                if path.is_file():
                    archive.write(path, path.relative_to(self.data_dir))
