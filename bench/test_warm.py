"""Tests of when scripts/bench.sh takes a server for warm."""

import os
import subprocess
import sys
from pathlib import Path

import pytest
from compare import jit, servers, warm
from compare.loads import Load

LOAD = Load("query", "", ())

# Takes a name, waits for a line, and then computes.
THREAD = """
import pathlib, sys
pathlib.Path("/proc/self/comm").write_text(sys.argv[1])
print(flush=True)
input()
while True: pass
"""


@pytest.fixture
def thread():
    started = []

    def start(name):
        started.append(subprocess.Popen([sys.executable, "-c", THREAD, name], 0, stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        started[-1].stdout.readline()
        return started[-1]

    yield start
    for process in started:
        process.kill()
        process.communicate()


def test_a_warm_up_lasts_while_the_server_gets_faster():
    rates = iter([[], [10], [20], [30], [31], [99]])
    assert warm.repeat("other", [], [LOAD], lambda _: next(rates))
    assert list(rates) == [[99]]


def test_a_warm_up_does_not_last_for_ever():
    rates = ([2**number] for number in range(100))
    assert not warm.repeat("other", [], [LOAD], lambda _: next(rates))
    assert next(rates) == [2**warm.MOST_PASSES]


def test_a_steady_server_is_not_warm_while_it_compiles():
    assert not warm.has_settled([warm.Pass(rate=10, compiling=0.9)] * 5)
    assert warm.has_settled([warm.Pass(rate=10, compiling=0.9), warm.Pass(rate=10, compiling=0.05)])


@pytest.mark.skipif(not Path("/proc/self/schedstat").exists(), reason="the kernel keeps no statistics of its scheduler")
def test_only_the_work_of_compilers_counts(thread):
    compiler = thread("C2 CompilerThread0")
    worker = thread("grpc-executor")
    meter = jit.Meter([compiler.pid])
    other_meter = jit.Meter([worker.pid])
    worker.stdin.write(b"\n")
    compiler.stdin.write(b"\n")
    assert servers.wait_until(lambda: meter.busy_share() > 0.5, 60, 0.05)
    assert other_meter.busy_share() == 0


def test_compilers_are_preferred_only_during_the_warm_up(thread, monkeypatch):
    compiler = thread("C2 CompilerThread0")
    changes = []
    monkeypatch.setattr(os, "setpriority", lambda _, thread, nice: changes.append((thread, nice)))
    warm.repeat("other", [compiler.pid, thread("grpc-executor").pid], [LOAD], lambda _: [1])
    assert changes == [(compiler.pid, jit.PREFERRED_NICE), (compiler.pid, os.nice(0))]
