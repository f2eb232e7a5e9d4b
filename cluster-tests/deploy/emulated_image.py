"""Tests the ARM64 image of a release without an engine: unpacks it, and runs it under qemu. Needs a network of its own.

    emulated_image.py IMAGE QEMU
"""

import json
import pathlib
import shutil
import subprocess
import sys
import tarfile
import tempfile
import time

# Seconds for a node to become ready, on a busy machine.
PATIENCE = 90
# The number of ARM64 in the header of an ELF file.
ARM64 = b"\xb7\x00"


def unpack(image, root):
    """Unpacks all layers, and returns the description of the image."""
    with tarfile.open(image) as files:
        [manifest] = json.load(files.extractfile("manifest.json"))
        for layer in manifest["Layers"]:
            subprocess.run(["tar", "-xC", root, "--numeric-owner"], input=files.extractfile(layer).read(), check=True)
        return json.load(files.extractfile(manifest["Config"]))


def all_programs_are_for_arm64(root, description):
    assert (description["os"], description["architecture"]) == ("linux", "arm64"), description["architecture"]
    heads = {path: path.read_bytes()[:20] for path in root.glob("*/**/*") if path.is_file() and not path.is_symlink()}
    processors = {path: head[18:] for path, head in heads.items() if head.startswith(b"\x7fELF")}
    assert set(processors.values()) == {ARM64}, processors


def its_node_passes_its_health_check(root, description):
    config = description["config"]
    variables = dict(variable.split("=", 1) for variable in config["Env"]) | {"MODE": "standalone", "ROLLCALL_AUTH": "off"}
    inside = [shutil.which("chroot"), f"--userspec={config['User']}", root, "/qemu"]
    check = [*inside, *config["Healthcheck"]["Test"][1:]]
    node = subprocess.Popen([*inside, *config["Entrypoint"]], env=variables)
    try:
        end = time.monotonic() + PATIENCE
        while (health := subprocess.run(check, env=variables, capture_output=True, check=False)).returncode != 0:
            assert node.poll() is None, "the node has ended"
            assert time.monotonic() < end, health.stderr
            time.sleep(0.5)
    finally:
        node.terminate()
    assert node.wait(PATIENCE) == 0


def main():
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    tests = [all_programs_are_for_arm64, its_node_passes_its_health_check]
    with tempfile.TemporaryDirectory(prefix="rollcall-image.") as name:
        root = pathlib.Path(name)
        description = unpack(sys.argv[1], root)
        root.chmod(0o755)
        shutil.copy(sys.argv[2], root / "qemu")
        for test in tests:
            test(root, description)
            print("ok", test.__name__.replace("_", " "))
    print(f"deploy: {len(tests)} passed, 0 failed")


main()
