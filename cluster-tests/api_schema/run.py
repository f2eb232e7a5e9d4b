"""Starts a node with some data, and lets Schemathesis call every operation of docs/openapi.json."""

import json
import os
import subprocess
import sys
import tempfile
import time
import urllib.error
import urllib.request
from pathlib import Path

HERE = Path(__file__).resolve().parent
DOCUMENT = HERE.parent.parent / "docs" / "openapi.json"
CHECKS = "not_a_server_error,status_code_conformance,content_type_conformance,response_schema_conformance"
# No instance has this address, so the node probes nothing.
NO_CHECKS = "127.255.255.254/32"
DATA = [
    ("PUT", "configuration?name=orders", {"content": "a: 1\n", "baseVersion": "0", "type": "yaml"}),
    ("PUT", "configuration/gray?name=orders", {"content": "a: 2\n", "baseVersion": "0", "ips": ["127.0.0.1"]}),
    ("POST", "instance?name=orders", {"ip": "127.0.0.1", "port": 80, "metadata": {"version": "2.1"}}),
    ("PATCH", "instances?name=orders&ip=127.0.0.1", {"action": "disable"}),
    ("POST", "user?name=orders", {"password": "a password", "roles": ["team"]}),
    ("POST", "permission?role=team&resource=public:*:*&action=r", {}),
    ("POST", "token?name=ci", {"roles": ["team"], "life": "1h"}),
]


def write(base, method, path, body):
    """Sends a write, again while the store has no leader."""
    request = urllib.request.Request(f"{base}/rollcall/v1/{path}", json.dumps(body).encode(), method=method)
    deadline = time.monotonic() + 60
    while True:
        try:
            urllib.request.urlopen(request, timeout=30).close()
            return
        except urllib.error.HTTPError as error:
            if error.code != 503 or time.monotonic() > deadline:
                sys.exit(f"{method} {path}: {error.code} {error.read().decode()}")
        time.sleep(0.1)


def schemathesis(base, directory):
    """Returns the exit code of Schemathesis."""
    examples = os.environ.get("EXAMPLES")
    amount = ["--phases=fuzzing", "--max-examples=8", "--generation-deterministic"]
    if examples:
        amount = ["--phases=coverage,fuzzing", f"--max-examples={examples}", "--generation-database=none"]
    command = [
        "schemathesis", "run", str(DOCUMENT), f"--url={base}", f"--checks={CHECKS}", *amount,
        "--exclude-operation-id=StreamEvents",  # Its response never ends.
        "--suppress-health-check=all", "--warnings=off", "--request-timeout=30", "--max-redirects=0", "--no-color",
    ]
    environment = {**os.environ, "SCHEMATHESIS_HOOKS": str(HERE / "hooks.py"), "PYTHONDONTWRITEBYTECODE": "1"}
    return subprocess.run(command, cwd=directory, env=environment, check=False).returncode


def main():
    os.environ["no_proxy"] = "127.0.0.1"
    with tempfile.TemporaryDirectory() as directory, Path(directory, "log").open("w") as log:
        command = [sys.argv[1], "--port", "0", "--health-check-networks", NO_CHECKS]
        with subprocess.Popen(command, cwd=directory, stdout=subprocess.PIPE, stderr=log, text=True) as node:
            try:
                base = "http://" + json.loads(node.stdout.readline())["address"]
                for method, path, body in DATA:
                    write(base, method, path, body)
                code = schemathesis(base, directory)
                has_ended = node.poll() is not None
            finally:
                node.kill()
        panics = [line for line in Path(log.name).read_text(errors="replace").splitlines() if "panicked" in line]
    if has_ended or panics:
        sys.exit("\n".join(["the node has ended or panicked", *panics]))
    sys.exit(code)


if __name__ == "__main__":
    main()
