"""Runs the steps on the node of the Kubernetes that scripts/kubernetes.sh has started, and prints their table.

Steps mostly wait for Kubernetes, so several series run at the same time, each with an installation and clients of its own.
"""

import subprocess
import sys
import threading
import time
import traceback
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from functools import partial
from pathlib import Path

import faults
import installations
import pod_logs
import scaling
from calls import fetch, note, until
from load import Counts, Load
from release import API_PORT, Release

LOGS = Path("/var/log/steps")
# For each deletion of all pods, those whose names keep their old answers.
STALE = [[0, 1, 2], [1, 2], [0], [0, 2], []]


@dataclass(frozen=True)
class Step:
    name: str
    title: str
    # The clients recover after each action.
    actions: list[Callable[[Release], None]]
    # The installation that the step needs, if it is the first of its series.
    nodes: int = 3
    is_former: bool = False


SERIES = [
    [
        Step("upgrade", "`helm upgrade` from 0.9.0", [faults.upgrade], is_former=True),
        Step("restart", "rollout restart", [faults.restart]),
    ],
    [
        Step("deleted-pod", "the pod with most clients is deleted", [faults.delete_busiest_pod]),
        Step("lost-volume", "a volume is lost", [faults.lose_volume]),
        Step("cpu-limit", "rollout with a CPU limit of 100m", [faults.limit_cpu]),
    ],
    [Step("all-deleted", "all pods are deleted, five times", [partial(faults.delete_all_pods, stale=pods) for pods in STALE])],
    [Step("shrink", "3 to 5 to 3 to 1 nodes", [scaling.from_3_to_5_to_3_to_1])],
    [Step("grow", "1 to 3 nodes, rollback to 2, and 3 on the old volume", [scaling.from_1_to_3_and_back_and_again], nodes=1)],
]
INSTALLATIONS = {
    "manifest": installations.plain_manifest,
    "manifest-upgrade": installations.upgrade_of_the_plain_manifest,
    "reinstall": installations.reinstall,
    "webhooks": installations.webhooks,
}
COLUMNS = ["step", "s", "lists read", "refused", "empty or short", "lists pushed", "empty or short"]
COLUMNS += ["writes acknowledged", "refused", "lost"]
# A Java client ends if it cannot connect within seconds, and the clients of all series together take the CPU for longer.
starting_clients = threading.Lock()
passed: set[str] = set()
rows: dict[str, list[object]] = {}


def succeeds(name: str, action: Callable[..., None], *arguments: object) -> bool:
    try:
        action(*arguments)
    except Exception as error:  # noqa: BLE001 (the other steps go on)
        print(f"FAILED {name}: {error if isinstance(error, AssertionError) else traceback.format_exc()}", flush=True)
        return False
    return True


def attempt(name: str, action: Callable[..., None], *arguments: object) -> None:
    if succeeds(name, action, *arguments):
        passed.add(name)
        note(f"ok {name}")


def take(step: Step, load: Load) -> None:
    began = time.monotonic()
    counts = load.counts = Counts()
    try:
        for action in step.actions:
            action(load.release)
            load.wait_for_clients()
    finally:
        seconds = round(time.monotonic() - began)
        load.count_lost_writes()
        lists = [len(counts.read), counts.refused_reads, counts.short_reads(), len(counts.pushed), counts.short_pushes()]
        rows[step.name] = [step.title, seconds, *lists, counts.acknowledged, counts.refused_writes, counts.lost]
    assert counts.read and counts.acknowledged, "nothing was read or written"
    assert not counts.short_reads() + counts.short_pushes(), f"a list had only {min(counts.read + counts.pushed)} instances"
    assert not counts.lost, f"{counts.lost} acknowledged writes are lost"


def run_series(steps: list[Step]) -> None:
    first = steps[0]
    release = Release(first.name)
    if first.is_former:
        release.install_former()
    else:
        release.apply(f"replicaCount={first.nodes}")
    release.wait_until_well(first.nodes)
    with Load(release) as load:
        with starting_clients:
            load.start(LOGS / first.name)
        for step in steps:
            note(f"{release.namespace}: {step.title}")
            attempt(step.name, take, step, load)
    release.helm("uninstall", "rollcall")


def run_installations(names: list[str]) -> None:
    for name in names:
        attempt(name, INSTALLATIONS[name])


def main(wanted: list[str]) -> int:
    names = [step.name for steps in SERIES for step in steps] + list(INSTALLATIONS)
    if not set(wanted) <= set(names):
        sys.exit(f"the steps are: {' '.join(names)}")
    wanted = [name for name in names if name in wanted or not wanted]
    threading.Thread(target=pod_logs.keep, args=(LOGS,), daemon=True).start()
    # The proxy ends with the cluster.
    subprocess.Popen(["kubectl", "proxy", f"--port={API_PORT}"], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    until("the API answers", lambda: fetch(f"http://127.0.0.1:{API_PORT}/readyz"))
    with ThreadPoolExecutor(len(SERIES) + 1) as pool:
        for series in SERIES:
            if steps := [step for step in series if step.name in wanted]:
                pool.submit(succeeds, f"the installation for {steps[0].name}", run_series, steps)
        pool.submit(run_installations, [name for name in INSTALLATIONS if name in wanted])
    print()
    table: list[Sequence[object]] = [COLUMNS, ["---"] * len(COLUMNS), *(rows[name] for name in names if name in rows)]
    for row in table:
        print(f"| {' | '.join(map(str, row))} |")
    failed = [name for name in wanted if name not in passed]
    print(f"\nkubernetes: {len(wanted) - len(failed)} passed, {len(failed)} failed {' '.join(failed)}".rstrip())
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
