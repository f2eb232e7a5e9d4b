"""Runs the examples of docs/use/applications.md as they stand there, against three nodes with logins.

    documented.py PROGRAM SECTION...

Each example runs twice in one home folder, and its provider is replaced in between, so that a stale cache on disk shows.
"""

import contextlib
import os
import random
import re
import shutil
import subprocess
import sys
import tempfile
import time
import urllib.parse
import urllib.request
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
HOST = f"127.201.{random.randrange(256)}.{random.randrange(2, 255)}"
PORTS = [8848, 8858, 8868]
TIMEOUT = 180
WITHOUT_HEARTBEATS = '{"preserved.heart.beat.timeout":"900000","preserved.ip.delete.timeout":"900000"}'
DUBBO_PROVIDER = """
public class Warehouse {
    public static void main(String[] args) {
        var service = new org.apache.dubbo.config.ServiceConfig<Orders.Stock>();
        service.setInterface(Orders.Stock.class);
        service.setRef(() -> args[0]);
        service.setWarmup(0);
        org.apache.dubbo.config.bootstrap.DubboBootstrap.getInstance().application("stock")
                .registry(new org.apache.dubbo.config.RegistryConfig(Orders.REGISTRY)).service(service).start().await();
    }
}
"""


def output(*command, **options):
    return subprocess.run(command, check=True, text=True, stdout=subprocess.PIPE, **options).stdout.strip()


def prepared(script, *names):
    return dict(line.split("=", 1) for line in output(ROOT / "scripts" / script, *names).splitlines())


def until(what, is_done):
    deadline = time.monotonic() + TIMEOUT
    while time.monotonic() < deadline:
        with contextlib.suppress(OSError):
            if is_done():
                return
        time.sleep(0.2)
    raise TimeoutError(what)


@contextlib.contextmanager
def running(command, log):
    """Runs a program with the folder of its log as its home."""
    environment = {**os.environ, "HOME": str(log.parent), "PYTHONUNBUFFERED": "1"}
    with log.open("w") as file, subprocess.Popen(command, cwd=log.parent, env=environment, stdout=file, stderr=file) as process:
        try:
            yield process
        except Exception:
            print(f"--- {log}\n{log.read_text()[-3000:]}", file=sys.stderr)
            raise
        finally:
            process.kill()


def call(method, path, port=PORTS[0], /, **parameters):
    query = urllib.parse.urlencode({"accessToken": os.environ.get("TOKEN", ""), **parameters})
    request = urllib.request.Request(f"http://{HOST}:{port}/nacos/v1/{path}?{query}", method=method)
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=TIMEOUT) as response:
        return response.read().decode()


def block(section, language):
    text = (ROOT / "docs/use/applications.md").read_text().split(f"\n## {section}\n")[1]
    return re.search(rf"```{language}\n(.*?)```", text, re.DOTALL)[1].replace("127.0.0.1", HOST)


@contextlib.contextmanager
def cluster(program, folder):
    """Starts the nodes, and puts the machine token of the page into the environment."""
    members = ",".join(f"{HOST}:{port}" for port in PORTS)
    shared = ["--bind", HOST, "--members", members, "--auth", "on", "--cluster-secret", "of the documented examples"]
    with contextlib.ExitStack() as nodes:
        for port in PORTS:
            nodes.enter_context(running([program, *shared, "--port", str(port), "--data-dir", str(port)], folder / f"{port}.log"))
        until("readiness", lambda: all(call("GET", "console/health/readiness", port) for port in PORTS))
        function = f'rollcall() {{ "$0" "$@" --node {HOST}:{PORTS[0]} --operator-token-file {PORTS[0]}/operator.token; }}'
        script = f"{function}\n{block('Logins', 'sh')}echo $TOKEN"
        os.environ["TOKEN"] = output("sh", "-ec", script, program, cwd=folder).split()[-1]
        yield


class Example:
    """The program of one section, and the providers of `stock`."""

    def __init__(self, section, home):
        self.section, self.home, self.log = section, home, home / "output.log"
        self.command = getattr(self, f"build_{section.lower()}")()

    def save(self, language, name, head=""):
        (self.home / name).write_text(head + block(self.section, language))
        return name

    def compile_java(self, java, libraries):
        output(f"{java}c", "-proc:none", "-cp", libraries, "-d", ".", *self.home.glob("*.java"), cwd=self.home)
        return [java, "-XX:TieredStopAtLevel=1", f"-Duser.home={self.home}", "-cp", f".:{libraries}"]

    def compile_with(self, framework):
        paths = prepared("ecosystem.sh")
        # The first entry has the settings of another application.
        return self.compile_java(paths["java"], paths[framework].split(":", 1)[1])

    def build_spring(self):
        self.save("java", "Orders.java", "package shop;\n")
        self.save("properties", "application.properties")
        addresses = [f"--server.address={HOST}", f"--spring.cloud.nacos.discovery.ip={HOST}"]
        return [*self.compile_with("spring"), "shop.Orders", *addresses]

    def build_dubbo(self):
        self.save("java", "Orders.java")
        (self.home / "Warehouse.java").write_text(DUBBO_PROVIDER)
        return [*self.compile_with("dubbo"), f"-Ddubbo.protocol.host={HOST}", "-Ddubbo.application.qos-enable=false", "Orders"]

    def build_java(self):
        self.save("java", "Orders.java")
        return [*self.compile_java("java", prepared("clients.sh", "java-2")["java-2"].split()[-2]), "Orders"]

    def build_go(self):
        for name in ["go.mod", "go.sum"]:
            shutil.copy(ROOT / "cluster-tests/clients/go" / name, self.home)
        output("go", "build", "-o", "orders", self.save("go", "main.go"), cwd=self.home)
        return ["./orders"]

    def build_python(self):
        return [prepared("clients.sh", "python-grpc")["python-grpc"].split()[0], self.save("python", "orders.py")]

    def build_node(self):
        return [*prepared("clients.sh", "node")["node"].split()[:-1], self.save("js", "orders.js")]

    @contextlib.contextmanager
    def provider(self, number):
        """Yields the address that the example prints for it."""
        ip = f"10.7.0.{number}"
        if self.section == "Dubbo":
            command = [*self.command[:-1], f"-Ddubbo.protocol.port={20900 + number}", "Warehouse", ip]
            with running(command, self.home / f"{ip}.log"):
                until("the provider", lambda: f'"port":{20900 + number}' in call("GET", "ns/instance/list", serviceName="stock"))
                yield ip
        else:
            call("POST", "ns/instance", serviceName="stock", ip=ip, port=80, metadata=WITHOUT_HEARTBEATS)
            yield ip
            call("DELETE", "ns/instance", serviceName="stock", ip=ip, port=80)

    def lines(self, start):
        return [line for line in self.log.read_text().splitlines() if line.startswith(start)]

    def prints(self, start, text):
        until(f"{self.section} prints {start} {text}", lambda: any(text in line for line in self.lines(start)))

    def run_once(self, number, gone):
        """Returns the providers that it has had."""

        def publish(limit):
            call("POST", "cs/configs", dataId="orders.yaml", group="DEFAULT_GROUP", content=f"limit: {limit}")

        publish(number)
        with self.provider(number) as first, running(self.command, self.log):
            self.prints("stock:", first)
            self.prints("limit:", str(number))
            until("the registration", lambda: '"healthy":true' in call("GET", "ns/instance/list", serviceName="orders"))
            publish(number + 1)
            self.prints("limit:", str(number + 1))
            with self.provider(number + 1) as second:
                self.prints("stock:", second)
            stale = [line for line in self.lines("stock:") if any(ip in line for ip in gone)]
            assert not stale, stale
        return [first, second]

    def check(self):
        if self.section == "Spring":
            with running(self.command, self.log) as without_configuration:
                assert without_configuration.wait(TIMEOUT) != 0 and "placeholder 'limit'" in self.log.read_text()
        self.run_once(20, gone=self.run_once(10, gone=[]))


def main(program, *sections):
    for section in sections:
        with tempfile.TemporaryDirectory() as nodes, tempfile.TemporaryDirectory() as home:
            example = Example(section, Path(home))
            with cluster(Path(program).resolve(), Path(nodes)):
                example.check()
        print(f"examples: 1 passed, 0 failed; {section}", flush=True)


if __name__ == "__main__":
    main(*sys.argv[1:])
