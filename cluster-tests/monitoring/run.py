"""Tests the files in deploy/monitoring. scripts/monitoring.sh starts it, with promtool and prometheus in the path."""

import json
import re
import subprocess
import sys
import tempfile
from collections.abc import Callable
from pathlib import Path
from typing import Any

from cases import CASES, NODES_AWAY, Case, Series
from servers import Prometheus, eventually, running

ROOT = Path(__file__).resolve().parents[2]
MONITORING = ROOT / "deploy/monitoring"
DASHBOARD = json.loads((MONITORING / "dashboard.json").read_text())
# What Grafana puts in for the variables.
VARIABLES = {"$job": "rollcall", "$instance": ".*", "$__rate_interval": "1m"}
# No node on loopback serves this one. scripts/tidy checks that the documented metrics exist.
NOT_ON_LOOPBACK = "rollcall_peer_port_without_secret"
results: list[bool] = []


def check(name: str, test: Callable[..., object], *arguments: object) -> None:
    try:
        test(*arguments)
        results.append(True)
    except (AssertionError, OSError) as error:
        print(f"FAILED {name}: {error}")
        results.append(False)


def promtool(*arguments: str | Path) -> None:
    done = subprocess.run(["promtool", *arguments], check=False, capture_output=True, text=True)
    assert done.returncode == 0, done.stdout + done.stderr


def filled(query: str) -> str:
    return re.sub(r"\$\w+", lambda variable: VARIABLES[variable[0]], query)


def panel_targets() -> list[tuple[str, dict[str, str]]]:
    return [(panel["title"], target) for panel in DASHBOARD["panels"] for target in panel.get("targets", [])]


def dashboard_parses(work: Path) -> None:
    rules = [{"record": f"query_{n}", "expr": filled(target["expr"])} for n, (_, target) in enumerate(panel_targets())]
    (work / "dashboard.yml").write_text(json.dumps({"groups": [{"name": "dashboard", "rules": rules}]}))
    promtool("check", "rules", work / "dashboard.yml")


def input_series(series: Series) -> list[dict[str, str]]:
    """Each series has the labels of a target, unless it names others."""
    inputs = []
    for selector, values in series.items():
        labels = {"job": "rollcall", "instance": "a"} | dict(re.findall(r'(\w+)="(.*?)"', selector))
        pairs = ",".join(f'{name}="{value}"' for name, value in labels.items())
        inputs.append({"series": f"{selector.split('{')[0]}{{{pairs}}}", "values": values})
    return inputs


def dashboard_counts_nodes_away(work: Path) -> None:
    (query,) = [filled(target["expr"]) for title, target in panel_targets() if title == "Nodes away"]
    tests = [
        {
            "input_series": input_series(series),
            "promql_expr_test": [{"expr": query, "exp_samples": [{"labels": "{}", "value": away}]}],
        }
        for away, series in NODES_AWAY
    ]
    (work / "away.yml").write_text(json.dumps({"tests": [{"interval": "1m"} | test for test in tests]}))
    promtool("test", "rules", work / "away.yml")


def unit_test(case: Case, series: Series, firing_at: dict[int, bool]) -> dict[str, Any]:
    """One test for promtool."""
    query = f'group(ALERTS{{alertname="{case.alert}", alertstate="firing"}})'
    expected = [
        {"expr": query, "eval_time": f"{minute}m", "exp_samples": [{"labels": "{}", "value": 1}] * fires}
        for minute, fires in firing_at.items()
    ]
    return {"interval": "1m", "input_series": input_series(series), "promql_expr_test": expected}


def alerts_fire_in_time_and_not_otherwise(work: Path) -> None:
    tests = []
    for case in CASES:
        tests.append(unit_test(case, case.firing, {case.minute - 1: False, case.minute: True}))
        tests.append(unit_test(case, case.quiet, dict.fromkeys(range(case.minute, case.minute + 11), False)))
    (work / "tests.yml").write_text(json.dumps({"rule_files": [str(MONITORING / "alerts.yml")], "tests": tests}))
    promtool("test", "rules", work / "tests.yml")


def nodes_serve(prometheus: Prometheus, query: str, shown_labels: list[str]) -> None:
    """Each metric of the query exists, and each label that the query or its text names is one of these metrics."""
    unquoted = re.sub(r'"[^"]*"', "", query)
    served: set[str] = set()
    for metric in re.findall(r"\b(?:up|rollcall_\w+)\b", unquoted):
        if metric == NOT_ON_LOOPBACK:
            assert f"`{metric}`" in (ROOT / "docs/reference/metrics.md").read_text()
        series = prometheus.query("up" if metric == NOT_ON_LOOPBACK else metric)
        assert series, f"no node serves {metric}"
        served.update(*series)
    assert served, f"no metric in {query}"
    named = re.findall(r"(\w+)[=!]", unquoted) + shown_labels
    for labels in re.findall(r"\b(?:by|without|on) \((.*?)\)", unquoted):
        named += re.findall(r"\w+", labels)
    assert served.issuperset(named), f"no node serves the labels {set(named) - served} in {query}"


def alert_is_sound(prometheus: Prometheus, rule: dict[str, Any]) -> None:
    assert any(case.alert == rule["name"] for case in CASES), "it has no case"
    assert rule["annotations"].keys() == {"summary", "action"}, "it must say what is wrong, and what to do"
    assert rule["labels"]["severity"] in ("warning", "critical")
    nodes_serve(prometheus, rule["query"], re.findall(r"\$labels\.(\w+)", " ".join(rule["annotations"].values())))
    if rule["labels"]["severity"] == "critical":
        eventually("silence on a healthy cluster", lambda: not prometheus.query(rule["query"]))


def panel_has_data(prometheus: Prometheus, target: dict[str, str]) -> None:
    query, legend = filled(target["expr"]), re.findall(r"{{(\w+)}}", target["legendFormat"])
    nodes_serve(prometheus, query, legend)
    # A final `> 0` hides the lines without events.
    series = prometheus.query(query.removesuffix(" > 0"))
    assert series, f"no data for {query}"
    assert all(labels.keys() >= set(legend) for labels in series), f"the legend needs {legend}, and there is {series}"


def variable_has_values(prometheus: Prometheus, query: str) -> None:
    selector, label = filled(query).removeprefix("label_values(").removesuffix(")").rsplit(", ", 1)
    assert any(label in labels for labels in prometheus.query(selector)), f"no values for {query}"


def with_real_nodes(program: str, work: Path) -> None:
    with running(program, MONITORING, work) as prometheus:
        rules = [rule for group in prometheus.get("rules", {})["groups"] for rule in group["rules"]]
        assert {rule["name"] for rule in rules} >= {case.alert for case in CASES}, "Prometheus lacks an alert"
        for rule in rules:
            check(f"alert {rule['name']}", alert_is_sound, prometheus, rule)
        for title, target in panel_targets():
            check(f"panel {title}", panel_has_data, prometheus, target)
        for variable in DASHBOARD["templating"]["list"]:
            if variable["type"] == "query":
                check(f"variable {variable['name']}", variable_has_values, prometheus, variable["query"])


def main(program: str) -> int:
    with tempfile.TemporaryDirectory() as folder:
        work = Path(folder)
        check("check config", promtool, "check", "config", MONITORING / "prometheus.yml")
        check("check rules", promtool, "check", "rules", "--lint-fatal", MONITORING / "alerts.yml")
        check("queries of the dashboard", dashboard_parses, work)
        check("nodes away", dashboard_counts_nodes_away, work)
        check("test rules", alerts_fire_in_time_and_not_otherwise, work)
        check("real nodes", with_real_nodes, program, work)
    print(f"monitoring: {results.count(True)} passed, {results.count(False)} failed")
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main(sys.argv[1]))
