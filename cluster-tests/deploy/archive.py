"""Tests of the released program: it needs no file of the system, and finds members by DNS. Needs a network of its own.

    archive.py PROGRAM [QEMU]
"""

import pathlib
import re
import shutil
import socket
import subprocess
import sys
import tempfile
import threading
import time
import urllib.request

# Seconds for anything that must happen, on a busy machine.
PATIENCE = 90
MEMBERS = {"registry-1.test": "127.0.3.1", "registry-2.test": "127.0.3.2"}


def answer(question):
    """The answer of a name server: the address of a member, or nothing for other names and for IPv6."""
    end = question.index(0, 12) + 1
    labels, at = [], 12
    while question[at]:
        labels.append(question[at + 1 : at + 1 + question[at]].decode())
        at += 1 + question[at]
    address = MEMBERS.get(".".join(labels)) if question[end : end + 2] == b"\0\1" else None
    header = question[:2] + b"\x81\x80\0\1" + (b"\0\1" if address else b"\0\0") + b"\0\0\0\0"
    row = b"\xc0\x0c\0\1\0\1\0\0\0\x05\0\x04" + socket.inet_aton(address) if address else b""
    return header + question[12 : end + 4] + row


def serve_names():
    server = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    server.bind(("127.0.0.1", 53))
    while True:
        question, client = server.recvfrom(512)
        server.sendto(answer(question), client)


def knows_all(host):
    """True when this node has a link to the other one."""
    try:
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with opener.open(f"http://{host}:8848/nacos/actuator/prometheus", timeout=5) as page:
            text = page.read().decode()
    except OSError:
        return False
    return bool(re.search(r"^rollcall_ready 1", text, re.M) and re.search(r"^rollcall_peer_link_up\b.* 1", text, re.M))


def runs_in_an_empty_directory(program, emulators, root):
    """Starts two members that see no file but the program and the address of the name server."""
    shutil.copy(program, root / "rollcall")
    launcher = [f"/{pathlib.Path(shutil.copy(emulator, root)).name}" for emulator in emulators]
    (root / "etc").mkdir()
    (root / "etc/resolv.conf").write_text("nameserver 127.0.0.1\n")
    members = ",".join(MEMBERS)
    nodes = []
    try:
        for name, host in MEMBERS.items():
            settings = ["--bind", host, "--advertise", name, "--members", members, "--data-dir", f"/{name}"]
            with open(root / f"{name}.log", "w") as log:
                command = [shutil.which("chroot"), str(root), *launcher, "/rollcall", *settings]
                nodes.append(subprocess.Popen(command, env={}, stdout=log, stderr=log))
        end = time.monotonic() + PATIENCE
        while not all(map(knows_all, MEMBERS.values())):
            if time.monotonic() > end or any(node.poll() is not None for node in nodes):
                logs = "\n".join(log.read_text()[-2000:] for log in root.glob("*.log"))
                raise AssertionError(f"a node has ended, or the members have not met within {PATIENCE} s\n{logs}")
            time.sleep(0.1)
        for log in root.glob("*.log"):
            assert "memory_limit has no effect" in log.read_text(), "a node without /proc has not warned"
    finally:
        for node in nodes:
            node.terminate()
        for node in nodes:
            node.wait()


def main():
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    threading.Thread(target=serve_names, daemon=True).start()
    with tempfile.TemporaryDirectory(prefix="rollcall-archive.") as root:
        try:
            runs_in_an_empty_directory(sys.argv[1], sys.argv[2:], pathlib.Path(root))
        except AssertionError as error:
            print(f"FAILED the released program runs in an empty directory: {error}\ndeploy: 0 passed, 1 failed")
            sys.exit(1)
    print("ok the released program runs in an empty directory\ndeploy: 1 passed, 0 failed")


main()
