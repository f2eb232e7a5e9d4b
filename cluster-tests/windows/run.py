"""Tests the archive for Windows under Wine, with default ports and the official Python client.

    scripts/wine.sh PYTHON cluster-tests/windows/run.py ARCHIVE [-k NAME]
"""

import asyncio
import hashlib
import json
import os
import re
import signal
import subprocess
import sys
import tempfile
import time
import unittest
import urllib.request
import zipfile
from pathlib import Path

from v2.nacos import (
    ClientConfigBuilder,
    ConfigParam,
    NacosConfigService,
    NacosNamingService,
    RegisterInstanceParam,
    SubscribeServiceParam,
)

ARCHIVE = Path(sys.argv.pop(1))
# Seconds after which a test hangs.
TIMEOUT = 90
HTTP = urllib.request.build_opener(urllib.request.ProxyHandler({}))
SYSTEM_LIBRARY = re.compile(
    r"(?i)(api-ms-win-core-.*|advapi32|bcrypt(primitives)?|crypt32|kernel32|msvcrt"
    r"|ncrypt|ntdll|secur32|user32|userenv|ws2_32)\.dll"
)
READINESS = "/nacos/v1/console/health/readiness"
TEXT = "greeting: 你好\r\n"


def get(path, port=8848, host="127.0.0.1"):
    with HTTP.open(f"http://{host}:{port}{path}", timeout=10) as response:
        return response.read().decode()


def content(name, port=8848):
    return get(f"/nacos/v1/cs/configs?dataId={name}&group=DEFAULT_GROUP", port)


async def eventually(condition):
    """Returns the first true result."""
    deadline = time.monotonic() + TIMEOUT
    while time.monotonic() < deadline:
        try:
            if last := condition():
                return last
        except OSError as error:
            last = error
        await asyncio.sleep(0.2)
    raise AssertionError(f"not within {TIMEOUT} s: {last}")


class Archive(unittest.IsolatedAsyncioTestCase):
    def setUp(self):
        scratch = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="我的 程序 ")))
        with zipfile.ZipFile(ARCHIVE) as archive:
            archive.extractall(scratch)
        self.folder = scratch / ARCHIVE.stem
        self.program = [os.environ["WINE"], self.folder / "rollcall.exe"]
        variables = {name: value for name, value in os.environ.items() if not name.startswith("ROLLCALL_")}
        self.options = {"cwd": self.folder, "env": variables}
        self.log = self.enterContext((scratch / "log").open("a+", errors="replace"))
        # unittest shows the output only of failed tests.
        self.addCleanup(lambda: print(Path(self.log.name).read_text()[-6000:]))

    def rollcall(self, *arguments, text="", succeeds=True):
        """Returns the output of a command, or its error."""
        command = [*self.program, *arguments]
        ended = subprocess.run(command, input=text.encode(), capture_output=True, timeout=TIMEOUT, check=False, **self.options)
        self.assertEqual(ended.returncode == 0, succeeds, ended)
        return (ended.stdout if succeeds else ended.stderr).decode()

    def spawn(self, *arguments):
        command = [*self.program, *arguments]
        process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=self.log, stderr=self.log, **self.options)
        self.addCleanup(self.end, process, signal.SIGKILL)
        return process

    def end(self, process, by):
        """Wine turns SIGINT into Ctrl-C. SIGTERM would kill at once."""
        process.send_signal(by)
        return process.wait(TIMEOUT)

    async def leader(self, port=8848, other_than=None):
        """Waits until this node is ready, and knows a leader."""
        await eventually(lambda: get(READINESS, port))
        (leader,) = await eventually(lambda: {json.loads(get("/rollcall/store", port))["leader"]} - {None, other_than})
        return leader

    async def start(self, *arguments):
        node = self.spawn(*arguments)
        await self.leader()
        return node

    def test_it_has_a_checksum_and_licences_and_needs_only_windows(self):
        checksum = hashlib.sha256(ARCHIVE.read_bytes()).hexdigest()
        self.assertRegex(ARCHIVE.with_name("SHA256SUMS").read_text(), f"{checksum} +{ARCHIVE.name}")
        names = {path.name for path in self.folder.iterdir()}
        self.assertEqual(names, {"rollcall.exe", "LICENSE", "README.md", "README.zh-CN.md", "docs"})
        self.assertIn("\nwindows-sys ", (self.folder / "docs/third-party.txt").read_text())
        headers = subprocess.check_output(["x86_64-w64-mingw32-objdump", "-p", self.program[1]], text=True)
        imports = re.findall(r"DLL Name: (\S+)", headers)
        self.assertTrue(imports)
        self.assertEqual([name for name in imports if not SYSTEM_LIBRARY.fullmatch(name)], [])

    async def test_without_arguments_it_serves_the_console_and_the_python_sdk(self):
        await self.start()
        script = re.search(r'<script[^>]* src="[^"]*?(assets/[^"]+)"', get("/nacos/"))[1]
        self.assertNotIn("<html", get(f"/nacos/{script}"))
        scratch = str(self.folder / "sdk")
        settings = ClientConfigBuilder().server_address("127.0.0.1:8848").log_dir(scratch).cache_dir(scratch).build()
        naming = await NacosNamingService.create_naming_service(settings)
        self.addAsyncCleanup(naming.shutdown)
        configurations = await NacosConfigService.create_config_service(settings)
        self.addAsyncCleanup(configurations.shutdown)
        held = {}

        async def on_list(instances):
            held["ports"] = [instance.port for instance in instances]

        async def on_content(namespace, group, name, text):
            held["text"] = text

        await naming.subscribe(SubscribeServiceParam(service_name="orders", subscribe_callback=on_list))
        await configurations.add_listener("a.yaml", "DEFAULT_GROUP", on_content)
        for port, text in (8080, "first: 1"), (8081, TEXT):
            await naming.register_instance(RegisterInstanceParam(service_name="orders", ip="127.0.0.7", port=port))
            await configurations.publish_config(ConfigParam(data_id="a.yaml", group="DEFAULT_GROUP", content=text))
            await eventually(lambda port=port, text=text: held == {"ports": [port], "text": text})

    async def test_a_configuration_survives_ctrl_c_and_a_kill(self):
        node = await self.start()
        for by, code in (signal.SIGINT, 0), (signal.SIGKILL, -signal.SIGKILL):
            self.rollcall("config", "put", by.name, "-", text=TEXT)
            self.assertEqual(self.end(node, by), code)
            node = await self.start()
            self.assertEqual(content(by.name), TEXT)

    async def test_a_second_node_gets_neither_the_port_nor_the_data(self):
        self.spawn("--bind", "192.0.2.1", "--auth", "off")
        await eventually(lambda: get(READINESS, host="192.0.2.1"))
        second = "--auth", "off", "--bind"
        self.assertRegex(self.rollcall(*second, "192.0.2.1", "--data-dir", "other", succeeds=False), "8848.*in use")
        # Outside loopback, the names of the files have only the port.
        self.assertRegex(self.rollcall(*second, "192.0.2.2", succeeds=False), "another process")
        self.rollcall("config", "put", "a.yaml", "-", "--node", "192.0.2.1:8848", text=TEXT)

    async def test_status_counts_an_instance_and_why_explains_its_end(self):
        await self.start()
        application = self.spawn("register", "orders", "127.0.0.7:8080")
        await eventually(lambda: "1 of 1 instance" in self.rollcall("status", "--exit-code"))
        self.end(application, signal.SIGKILL)
        await eventually(lambda: "closed without a deregistration" in self.rollcall("why", "orders"))

    async def test_a_folder_with_crlf_is_applied_saved_and_restored(self):
        node = await self.start()
        group = self.folder / "配置 a/public/DEFAULT_GROUP"
        group.mkdir(parents=True)
        (group / "a.yaml").write_bytes(TEXT.encode())
        self.rollcall("config", "apply", ".\\配置 a")
        applied = content("a.yaml")
        self.assertEqual(applied.splitlines(), TEXT.splitlines())
        self.rollcall("backup", "备份 1")
        self.end(node, signal.SIGINT)
        await self.start("--data-dir", "empty")
        self.rollcall("restore", "备份 1")
        self.assertEqual(content("a.yaml"), applied)
        self.rollcall("config", "apply", "配置 a", "--dry-run", "--exit-code")

    async def test_three_nodes_elect_a_leader_and_a_killed_one_catches_up(self):
        ports = {f"127.0.0.1:{port}": port for port in (8848, 8858, 8868)}
        flags = {address: ["--port", str(port), "--members", ",".join(ports)] for address, port in ports.items()}
        nodes = {address: self.spawn(*flags[address]) for address in ports}
        for port in ports.values():
            leader = await self.leader(port)
        await eventually(lambda: sum(member["votes"] for member in json.loads(get("/rollcall/store"))["members"]) == 3)
        self.end(nodes.pop(leader), signal.SIGKILL)
        successor = await self.leader(ports[min(nodes)], other_than=leader)
        self.rollcall("config", "put", "a.yaml", "-", "--node", successor, text=TEXT)
        self.spawn("register", "orders", "127.0.0.7:8080", "--node", successor)
        self.spawn(*flags[leader])
        await eventually(lambda: content("a.yaml", ports[leader]) == TEXT)
        await eventually(lambda: "127.0.0.7" in get("/nacos/v1/ns/instance/list?serviceName=orders", ports[leader]))
        self.assertIn("all nodes agree", self.rollcall("verify"))


if __name__ == "__main__":
    # A script that was started in the background ignores SIGINT, and its children would inherit that.
    signal.signal(signal.SIGINT, signal.default_int_handler)
    result = unittest.main(exit=False, buffer=True, verbosity=2).result
    n_failed = len({test for test, _ in result.failures + result.errors})
    print(f"windows: {result.testsRun - n_failed} passed, {n_failed} failed")
    sys.exit(n_failed > 0)
