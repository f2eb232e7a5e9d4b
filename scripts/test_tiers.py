"""How scripts/test.sh goes on after a failure, with a stand-in for cargo."""

import os
import re
import shutil
import subprocess
import tomllib
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[1]
CARGO = """#!/usr/bin/env bash
echo "$*" | tee -a calls >&2
echo "$ROLLCALL_SEEDS" >>seeds
echo "$RUST_TEST_THREADS" >threads
[[ ! $* =~ $FAILING ]] || { echo "error: as planned"; exit 101; }
"""


@pytest.fixture
def run(tmp_path):
    scripts = shutil.copytree(Path(__file__).parent, tmp_path / "scripts")
    (tmp_path / "crates").symlink_to(ROOT / "crates")
    (scripts / "clients.sh").write_text("#!/bin/sh\n")
    (tmp_path / "cargo").write_text(CARGO)
    (tmp_path / "cargo").chmod(0o755)
    (tmp_path / "calls").touch()

    def run_script(script, *arguments, failing, seeds=""):
        """Returns the exit code, the last paragraph of the output, and the calls of cargo."""
        variables = {"PATH": f"{tmp_path}:{os.environ['PATH']}", "FAILING": failing, "ROLLCALL_SEEDS": seeds}
        ended = subprocess.run([scripts / script, *arguments], env=variables, capture_output=True, text=True, check=False)
        return ended.returncode, ended.stdout.rpartition("\n\n")[2], (tmp_path / "calls").read_text().splitlines()

    return run_script


def test_a_tier_without_a_failure_passes(run):
    code, summary, _ = run("test.sh", "full", failing="nothing")
    assert code == 0 and "failed in" not in summary


def test_a_tier_goes_on_and_names_each_failed_step(run):
    code, summary, calls = run("test.sh", "sim", failing="detection|mutate")
    assert code == 1
    assert "rollcall-node --test simulation" in calls[-1]
    first, second = (line for line in summary.splitlines() if "failed step" in line)
    assert "detection" in first and "mutate" in second


def test_two_parts_of_the_simulations_are_refused(run):
    code, _, calls = run("test.sh", "sim", "1/4", "sim", "2/4", failing="nothing")
    assert code == 1 and not calls


def test_a_given_number_of_seeds_holds_in_every_tier(run, tmp_path):
    run("test.sh", "default", "full", "sim", failing="nothing", seeds="7")
    assert set((tmp_path / "seeds").read_text().split()) == {"7"}


@pytest.mark.parametrize(("cpus", "threads"), [(1, 1), (2, 4)])
def test_the_number_of_tests_at_once_follows_the_cpus(run, tmp_path, cpus, threads):
    (tmp_path / "scripts/cpus.sh").write_text(f"#!/bin/sh\necho {cpus}\n")
    code, _, _ = run("test.sh", "default", "full", failing="nothing")
    assert code == 0 and int((tmp_path / "threads").read_text()) == threads


def test_a_failed_set_up_ends_only_its_tier(run):
    code, summary, calls = run("test.sh", "full", "compile", failing="^build")
    assert code == 1 and "the program cannot be built" in summary
    assert len(calls) == 2 and "--no-run" in calls[1]


def test_no_default_test_runs_after_a_failed_build(run):
    code, _, calls = run("test.sh", failing="--no-run")
    assert code == 1 and len(calls) == 1


def test_a_step_in_the_background_fails_its_tier(run):
    code, summary, _ = run("test.sh", failing="--test golden -- ")
    assert code == 1 and "--test golden" in summary


def test_a_check_ends_at_its_first_error_and_the_next_one_runs(run):
    code, summary, calls = run("check", "fmt", "clippy", failing="^fmt --all")
    assert code == 1 and "failed step: fmt" in summary
    assert [call.split()[0] for call in calls] == ["fmt", "clippy"]


def test_extended_replaces_the_default_run_and_has_one_set_of_features(run):
    code, _, calls = run("test.sh", "--extended", failing="nothing")
    tests = [call for call in calls if call.startswith("test")]
    assert code == 0 and len(tests) == 5 and tests[-1].endswith("--doc")
    assert all("--features cluster-tests/extended " in call for call in tests)


def test_extended_runs_each_test_program_that_it_builds(run):
    _, _, calls = run("test.sh", "extended", failing="nothing")
    whole = " ".join(call for call in calls if call.startswith("test") and "--exact" not in call)
    named = set(re.findall(r"--test.(\w+)", whole))
    files = [path for folder in ("crates/*", "cluster-tests") for path in ROOT.glob(f"{folder}/tests/*")]
    programs = {path.stem for path in files if path.suffix == ".rs" or (path / "main.rs").exists()}
    manifest = tomllib.loads((ROOT / "cluster-tests/Cargo.toml").read_text())
    of_other_tiers = {program["name"] for program in manifest["test"] if program["required-features"] != ["python"]}
    assert named == programs - of_other_tiers


def test_two_tests_run_for_each_usable_cpu(run, tmp_path: Path) -> None:
    (tmp_path / "scripts/cpus.sh").write_text("#!/bin/sh\necho 7\n")
    (tmp_path / "cargo").write_text('#!/bin/sh\necho "$RUST_TEST_THREADS" | tee calls\n')
    _, _, calls = run("test.sh", "unit", failing="nothing")
    assert calls == ["14"]
