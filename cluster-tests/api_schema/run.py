"""Starts a node, and lets Schemathesis call every operation of docs/openapi.json: with good requests, then with random ones."""

import json
import os
import subprocess
import sys
import tempfile
from pathlib import Path

import schemathesis
import tour

HERE = Path(__file__).resolve().parent
DOCUMENT = HERE.parent.parent / "docs" / "openapi.json"
CHECKS = "not_a_server_error,status_code_conformance,content_type_conformance,response_schema_conformance"
# No instance has this address, so the node probes nothing.
NO_CHECKS = "127.255.255.254/32"


def fuzz(base, directory):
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
    environment = {
        **os.environ, "SCHEMATHESIS_HOOKS": str(HERE / "hooks.py"), "PYTHONDONTWRITEBYTECODE": "1",
        "RECEIVER": f"{base}/receiver",
    }
    return subprocess.run(command, cwd=directory, env=environment, check=False).returncode


def main():
    os.environ["no_proxy"] = "127.0.0.1"
    with tempfile.TemporaryDirectory() as directory, Path(directory, "log").open("w") as log:
        command = [sys.argv[1], "--port", "0", "--health-check-networks", NO_CHECKS, "--webhook-networks", "127.0.0.1"]
        command += ["--orphan-gone=1s", "--orphan-unreachable=1s", "--orphan-slow-extra=0s"]  # Polls get lists after this time.
        with subprocess.Popen(command, cwd=directory, stdout=subprocess.PIPE, stderr=log, text=True) as node:
            try:
                base = "http://" + json.loads(node.stdout.readline())["address"]
                tour.run(schemathesis.openapi.from_path(DOCUMENT), base)
                code = fuzz(base, directory)
                has_ended = node.poll() is not None
            finally:
                node.kill()
        panics = [line for line in Path(log.name).read_text(errors="replace").splitlines() if "panicked" in line]
    if has_ended or panics:
        sys.exit("\n".join(["the node has ended or panicked", *panics]))
    sys.exit(code)


if __name__ == "__main__":
    main()
