"""Tests of the statistics and the tables of scripts/bench.sh, and of how it runs servers."""

import shlex
import socket
import sys
from pathlib import Path
from types import SimpleNamespace

import pytest
from compare import __main__ as main
from compare import machine, servers, tables, train
from compare.loads import NEW_NODES, OLD_NODES, STEPS, Figure, Kind, Load, loads
from compare.results import Results, Spread

QUERY = Load("query", "", (Figure("query", Kind.RATE),))


def measured(**rates):
    results = Results(list(rates))
    for server, rounds in rates.items():
        for number, rate in enumerate(rounds, 1):
            if rate is not None:
                results.add(QUERY, server, number, [{"per_s": rate}])
    return results


def test_a_ratio_is_that_of_the_medians_with_the_range_of_the_rounds():
    results = measured(Rollcall=[10, 50, 80], baseline=[20, 200, 80])
    assert results.ratio(QUERY.figures[0], "Rollcall", "baseline") == Spread(50 / 80, 0.25, 1.0)


def test_a_round_that_one_server_lacks_is_left_out_of_the_range():
    results = measured(Rollcall=[10, 50, 7], baseline=[None, 100, 0])
    assert results.ratio(QUERY.figures[0], "Rollcall", "baseline") == Spread(10 / 50, 0.5, 0.5)


def test_there_is_no_ratio_to_a_server_that_mostly_served_nothing():
    assert measured(Rollcall=[10, 50, 7], baseline=[0, 100, 0]).ratio(QUERY.figures[0], "Rollcall", "baseline") is None


def test_the_tables_have_median_range_and_ratio():
    text = tables.report(measured(**{"Rollcall": [1000, 3000, 2000], "baseline": [4000] * 3, "a|b": [500] * 3}))
    assert "| query | 2.00 (1.00 to 3.00) | 4.00 | 0.500 |" in text
    assert "| ratio of rates | Rollcall / baseline | Rollcall / a\\|b |" in text
    assert "| query | 0.500 (0.250 to 0.750) | 4.00 (2.00 to 6.00) |" in text
    assert "Failed" not in text


def test_a_small_ratio_is_not_shown_as_zero():
    assert "| query | 0.00400 |" in tables.report(measured(Rollcall=[4], baseline=[1000]))


def test_old_nodes_are_compared_with_new_ones():
    results = Results(["Rollcall"])
    for figure, times in {NEW_NODES: [100, 200], OLD_NODES: [150, 220]}.items():
        for number, time in enumerate(times):
            results.add(Load("aged", "", (figure,)), "Rollcall", number, [{"server_cpu_us_per_op": time}])
    assert "| 256 writers, all full | 1.23 (1.10 to 1.50) |" in tables.report(results)


def test_failed_requests_are_named():
    results = Results(["Rollcall"])
    results.add(QUERY, "Rollcall", 2, [{"per_s": 5, "errors": 1200, "wrong": 0}, {"missed": 3}])
    assert "- Failed: Rollcall, query, round 2: errors 1,200, missed 3" in tables.report(results)


def test_each_step_has_a_load_and_each_figure_its_own_name():
    for quick in (False, True):
        every = loads(1, 1, quick)
        assert {load.step for load in every} == set(STEPS)
        names = [figure.name for load in every for figure in load.figures]
        assert len(set(names)) == len(names)


@pytest.fixture
def port(monkeypatch):
    while True:
        with socket.create_server(("127.0.0.1", 0)) as first:
            number = first.getsockname()[1]
        if number < 64000 and not servers._listens(number + 1000):
            monkeypatch.setattr(servers, "PORT", number)
            return number


SERVER = """
import http.server, os, socket
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.end_headers()
grpc = socket.create_server(("127.0.0.1", int(os.environ["PORT"]) + 1000))
open(os.environ["PID_FILE"], "x").write(str(os.getpid()))
http.server.HTTPServer(("127.0.0.1", int(os.environ["PORT"])), Handler).serve_forever()
"""


def test_a_server_that_a_script_starts_is_found_and_ended(port, tmp_path, monkeypatch):
    monkeypatch.setenv("PID_FILE", str(tmp_path / "pid"))
    with servers.running(servers.Server("other", shlex.join([sys.executable, "-c", SERVER]) + " &"), tmp_path) as target:
        assert target == ["--target", f"127.0.0.1:{port}", "--pid", (tmp_path / "pid").read_text()]
    assert not servers._listens(port)


def test_a_server_that_fails_is_named(port, tmp_path):
    with pytest.raises(servers.ServerError, match="other does not serve"):
        servers.running(servers.Server("other", "exit 3"), tmp_path).__enter__()


def test_a_wrong_path_of_the_program_is_named(tmp_path):
    with pytest.raises(servers.ServerError, match="rollcall does not run; ROLLCALL_BIN"):
        servers.version_of(tmp_path / "rollcall")


@pytest.mark.parametrize(("busy_for", "outcome"), [(0, (True, 5)), (30, (True, 35)), (1000, (False, 120))])
def test_a_load_waits_for_the_work_that_the_last_one_left(monkeypatch, busy_for, outcome):
    slept = []
    monkeypatch.setattr(machine.time, "sleep", slept.append)
    monkeypatch.setattr(machine, "busy_seconds", lambda: min(sum(slept), busy_for) + 0.2 * sum(slept))
    assert (machine.wait_until_idle(), sum(slept)) == outcome


@pytest.mark.parametrize(("step", "server", "waited"), [("http", "warm", 45), ("query", "warm", 5), ("http", "fresh", 0)])
def test_instances_that_expire_at_a_warm_server_do_not_slow_the_next_one_down(monkeypatch, step, server, waited):
    slept = []
    monkeypatch.setattr(machine.time, "sleep", slept.append)
    monkeypatch.setattr(machine, "busy_seconds", lambda: min(max(sum(slept), 30), 40))
    monkeypatch.setattr(main, "run_load", lambda *_: {"rows": [{}, {}]})
    load = next(load for load in loads(1, 1, quick=True) if load.step == step)
    main.measure(SimpleNamespace(staying={"warm": []}), load, servers.Server(server, ""), 1, Results([server]), sys.stdout)
    assert sum(slept) == waited


def test_nodes_that_form_no_cluster_fail_only_their_round(port, monkeypatch):
    monkeypatch.setattr(servers, "START_SECONDS", 0)
    monkeypatch.setattr(main, "run_load", lambda *_: servers.wait_until_replicating(3))
    results = Results(["other"])
    main.measure(SimpleNamespace(staying={}), QUERY, servers.Server("other", ""), 2, results, sys.stdout)
    assert results.failures == ["other, query, round 2: the 3 nodes do not list the same instances"]


def test_a_given_cluster_takes_only_the_loads_of_three_nodes():
    member = servers.Server("other", "", forms_cluster=True, runs_alone=False)
    taken = [(load.step, load.nodes) for load in loads(1, 1, quick=True) if member.takes(load)]
    assert taken == [("cluster", 3)] * 4


@pytest.mark.parametrize(
    ("arguments", "warns"),
    [("push --cluster", True), ("cluster --server", True), ("cluster --cluster", False), ("--server", False)],
)
def test_a_server_that_no_step_measures_is_named_before_the_builds(monkeypatch, capsys, arguments, warns):
    monkeypatch.setattr(sys, "argv", ["bench", "--check", *arguments.split(), "other=true"])
    assert main.main() == 0
    assert ("no step measures other" in capsys.readouterr().err) == warns


def test_a_read_over_grpc_is_compared_with_one_of_the_same_size_over_http() -> None:
    results = Results(["Rollcall"])
    reads = [load for load in loads(1, 1, quick=True) if load.step == "config-read"]
    for load, cpu_time in zip(reads, (20, 20, 30, 25, 90, 60), strict=True):
        results.add(load, "Rollcall", 1, [{"per_s": 1, tables.CPU_TIME: cpu_time}])
    table = tables.report(results).partition("against HTTP")[2]
    assert "| gRPC configuration, 10 KB | 1.20 |\n| gRPC configuration, 100 KB | 1.50 |" in table


def loads_of(step, quick=False):
    return [load for load in loads(1, 1, quick) if load.step == step]


def test_a_filtered_list_is_compared_with_its_own_unfiltered_one():
    results = Results(["Rollcall"])
    for load, unfiltered in zip(loads_of("filtered"), (50, 100, 200, 300), strict=True):
        results.add(load, "Rollcall", 1, [{tables.CPU_TIME: 300}, {tables.CPU_TIME: unfiltered}])
    table = tables.report(results).partition("against an unfiltered list")[2]
    assert [line.split()[-2] for line in table.splitlines()[2:]] == ["6.00", "3.00", "1.50", "1.00"]


def test_a_deployment_has_three_ratios_and_fails_with_a_wrong_list():
    load, _ = loads_of("deployment")
    results = Results(["Rollcall", "other"])
    results.add(load, "Rollcall", 1, [{"server_cpu_s": 3, "bytes_per_subscriber": 24e6, "stale_p99_ms": 450, "verify_bad": 0}])
    results.add(load, "other", 1, [{"server_cpu_s": 12, "bytes_per_subscriber": 20e6, "stale_p99_ms": 900, "verify_bad": 2}])
    text = tables.report(results)
    assert "| CPU time of a deployment | 3.00 | 12.0 | 0.250 |" in text
    assert "| lists for each subscriber | 24.0 | 20.0 | 1.20 |" in text
    assert "| a removed instance stays listed, p99 | 450 | 900 | 0.500 |" in text
    assert results.failures == ["other, CPU time of a deployment, round 1: verify_bad 2"]


def test_a_deployment_is_also_measured_with_subscribers_that_announce_nothing() -> None:
    for load, is_plain in zip(loads_of("deployment"), (False, True), strict=True):
        assert ("--plain" in load.arguments, "--plain" in load.rehearsal, "not announced" in load.name) == (is_plain,) * 3


def test_a_compressed_push_is_compared_with_the_plain_one_of_its_run() -> None:
    results = Results(["Rollcall"])
    rows = [{"last_byte_p50_ms": 30, tables.CPU_TIME: 60}, {"last_byte_p50_ms": 400, tables.CPU_TIME: 240}]
    results.add(loads_of("link")[0], "Rollcall", 1, rows)
    lines = [line for line in tables.report(results).splitlines() if ", gzip |" in line]
    assert [line.split()[-2] for line in lines] == ["30.0", "0.0750", "60", "0.250", "-"]


@pytest.mark.parametrize("step", ["deployment", "filtered"])
@pytest.mark.parametrize("flag", ["--warm", "--quick"])
def test_large_services_are_measured_at_each_single_registry(monkeypatch, step, flag):
    monkeypatch.setattr(sys, "argv", f"bench {flag} --without-logins --program old=a --server one=b --cluster three=c".split())
    compared = main.contenders(main.parse())
    assert [server.name for server in compared if server.takes(loads_of(step)[0])] == ["Rollcall", "old", "one"]


def test_a_deployment_warms_up_with_its_rehearsal_and_by_its_cpu_time(monkeypatch):
    load, _ = loads_of("deployment")
    rows = {load.rehearsal: [{tables.CPU_TIME: 20_000}]}
    monkeypatch.setattr(main, "run_load", lambda _, load, __: {"rows": rows[load.arguments]})
    assert main.rates_of(None, None, load) == [50]


def test_the_training_has_large_services(monkeypatch):
    commands = []
    monkeypatch.setattr(train, "run_regload", lambda _, __, arguments: commands.append(arguments))
    train.at_one_node(None, [], {Kind.RATE})
    train.spread_over(None, [])
    for beginning in ("deployment --instances 500 ", "deployment --plain --instances 500 ", "filtered --dubbo --instances 500 "):
        assert any(command.startswith(beginning) for command in commands)


def test_a_run_replaces_only_the_tables_of_the_former_run(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    page = tmp_path / "performance.md"
    page.write_text((Path(__file__).parents[1] / main.PAGE).read_text())
    monkeypatch.setattr(main, "PAGE", page)
    main.write_page("| former run |")
    main.write_page("| latest run |")
    text = page.read_text()
    assert "| latest run |" in text and "| former run |" not in text and "| with logins |" in text
