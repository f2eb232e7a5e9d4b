"""Checks the table of weights in docs/use/applications.md with the real stacks, against three nodes with logins.

    weights.py PROGRAM SECTION...

`stock` has three providers, to which an operator gives the weights 9, 1 and 0. A caller picks one 1,000 times in the usual
way of its stack, and prints them as `picked: ADDRESS...`. A client that cannot pick prints its list of usable instances.
"""

import contextlib
import json
import re
import sys
import tempfile
from pathlib import Path

from documented import HOST, PORTS, ROOT, WITHOUT_HEARTBEATS, Example, call, cluster, output, running, until

WEIGHTS = {"10.7.0.1": 9, "10.7.0.2": 1, "10.7.0.3": 0}
SPRING_PICKS = """@Autowired org.springframework.cloud.client.loadbalancer.LoadBalancerClient balancer;

    @Scheduled(fixedDelay = 1000)
    void pick() {
        var picks = java.util.stream.Stream.generate(() -> balancer.choose("stock").getHost());
        System.out.println("picked: " + picks.limit(1000).toList());
    }

    """
# For each section: a text of its example, and the code that goes before it.
PICKS = {
    "Spring": ("public static void main", SPRING_PICKS),
    "Dubbo": (
        "while (true)",
        'System.out.println("picked: " + java.util.stream.Stream.generate(stock.get()::reserve).limit(1000).toList());',
    ),
    "Java": (
        "var configs",
        """var picks = new java.util.ArrayList<String>();
        while (picks.size() < 1000) picks.add(naming.selectOneHealthyInstance("stock").getIp());
        System.out.println("picked: " + picks);""",
    ),
    "Go": (
        "configs, err :=",
        """picks := []string{}
        for len(picks) < 1000 {
            one, err := naming.SelectOneHealthyInstance(vo.SelectOneHealthInstanceParam{ServiceName: "stock"})
            check(err)
            picks = append(picks, one.Ip)
        }
        fmt.Println("picked:", picks)
        """,
    ),
    "Python": (
        "configs = await",
        """usable = await naming.list_instances(nacos.ListInstanceParam(service_name="stock", healthy_only=True))
    print("picked:", [instance.ip for instance in usable])
    """,
    ),
    "Node": ("const configs", "console.log('picked:', (await naming.selectInstances('stock')).map((it) => it.ip).join(' '));"),
}


class Caller(Example):
    """The example of a section, which also picks providers."""

    def save(self, language, name, head=""):
        super().save(language, name, head)
        file, (mark, code) = self.home / name, PICKS[self.section]
        file.write_text(file.read_text().replace(mark, code + mark))
        return name

    def observe(self, *options):
        """Returns the two last columns of the table."""
        self.log.write_text("")
        with running([*self.command, *options], self.log):
            self.prints("picked:", "10.7.0.")
        heavy, light, weightless = (self.lines("picked:")[0].count(ip) for ip in WEIGHTS)
        print(f"{self.section} {' '.join(options)}: {heavy}, {light} and {weightless}", flush=True)
        assert light > 0, "a provider with a weight is left out"
        # The bound lies more than ten standard deviations from both 1:1 and 9:1.
        shares = "no balancer" if heavy + light == 2 else "yes" if heavy > 2.5 * light else "no"
        return ["no" if weightless else "yes", shares]


def documented_rows(section):
    """The options, and the last two columns, of each row of a stack."""
    table = (ROOT / "docs/use/applications.md").read_text().split("\n## Weights\n")[1].split("\n## ")[0]
    for stack, *columns in (line.strip("| ").split(" | ") for line in table.splitlines() if line.startswith(f"| {section}")):
        yield [f"--{setting}" for setting in re.findall(r"`(\S+=\S+)`", stack)], [it.split(":")[0] for it in columns]


def check(program, nodes, caller):
    call("POST", "cs/configs", dataId="orders.yaml", group="DEFAULT_GROUP", content="limit: 1")
    with contextlib.ExitStack() as providers:
        for number, (ip, weight) in enumerate(WEIGHTS.items(), start=1):
            if caller.section == "Dubbo":
                providers.enter_context(caller.provider(number))
                # Dubbo registers no loopback address, but one of the machine.
                hosts = json.loads(call("GET", "ns/instance/list", serviceName="stock"))["hosts"]
                address = next(f"{host['ip']}:{host['port']}" for host in hosts if host["port"] == 20900 + number)
            else:
                call("POST", "ns/instance", serviceName="stock", ip=ip, port=80, metadata=WITHOUT_HEARTBEATS)
                address = ip
            node = ["--node", f"{HOST}:{PORTS[0]}", "--operator-token-file", f"{PORTS[0]}/operator.token"]
            output(program, "weight", address, str(weight), *node, cwd=nodes)
        for port in PORTS:
            until("the weights", lambda port=port: '"weight":0.0' in call("GET", "ns/instance/list", port, serviceName="stock"))
        rows = list(documented_rows(caller.section))
        assert rows, f"the table lacks {caller.section}"
        for options, documented in rows:
            assert caller.observe(*options) == documented, (caller.section, options, documented)


def main(program, *sections):
    program = Path(program).resolve()
    for section in sections:
        with tempfile.TemporaryDirectory() as nodes, tempfile.TemporaryDirectory() as home:
            caller = Caller(section, Path(home))
            with cluster(program, Path(nodes)):
                check(program, nodes, caller)
        print(f"weights: 1 passed, 0 failed; {section}", flush=True)


main(*sys.argv[1:])
