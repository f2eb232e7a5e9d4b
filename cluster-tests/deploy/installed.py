"""Tests the program that `cargo install --git` has built: it is small, names its commit, and serves.

Needs a network of its own.

    scripts/test.sh release
"""

import pathlib
import subprocess
import sys
import tempfile
import time
import urllib.request

BASE = "http://127.0.0.1:8848/nacos/v1"
# Seconds for anything that must happen, on a busy machine.
PATIENCE = 90


def ask(path, form=None):
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    end = time.monotonic() + PATIENCE
    while True:
        try:
            with opener.open(BASE + path, form and form.encode(), timeout=5) as response:
                return response.read().decode()
        except OSError:
            if time.monotonic() > end:
                raise
            time.sleep(0.1)


def main(program, commit):
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    version = subprocess.run([program, "--version"], check=True, capture_output=True, text=True).stdout
    assert commit in version, version
    symbols = subprocess.run(["nm", program], check=True, capture_output=True, text=True).stdout
    assert not symbols, "the program has symbols"
    with open(program, "rb") as file:
        assert b"crates/core/src/registry/" in file.read(), "a panic would not name its file"
    with tempfile.TemporaryDirectory() as folder, subprocess.Popen([program], cwd=folder, env={}) as node:
        try:
            assert ask("/ns/instance", "serviceName=orders&ip=10.0.0.7&port=80") == "ok"
            assert "10.0.0.7" in ask("/ns/instance/list?serviceName=orders")
            assert ask("/cs/configs", "dataId=a&group=G&content=x") == "true"
            assert ask("/cs/configs?dataId=a&group=G") == "x"
        finally:
            node.terminate()
    assert node.returncode == 0, node.returncode
    print("ok the installed program serves")
    size = pathlib.Path(program).stat().st_size
    assert size <= 70e6, f"the installed program has {size} bytes"
    print("deploy: 1 passed, 0 failed")


main(*sys.argv[1:])
