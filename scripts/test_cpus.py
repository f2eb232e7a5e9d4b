"""How scripts/cpus.sh reads the quotas of cgroups."""

import os
import subprocess
from pathlib import Path

import pytest


def v1(group: str, quota: int) -> dict[str, str]:
    return {f"cpu/{group}/cpu.cfs_quota_us": str(quota), f"cpu/{group}/cpu.cfs_period_us": "100000"}


@pytest.mark.parametrize(
    ("cores", "cgroup", "files", "expected"),
    [
        pytest.param(4, "", {}, 4, id="no cgroups"),
        pytest.param(32, "0::/", {"cpu.max": "max 100000"}, 8, id="the cap"),
        pytest.param(32, "0::/", {"cpu.max": "200000 100000"}, 2, id="v2"),
        pytest.param(32, "0::/a", {"a/cpu.max": "5000 50000"}, 1, id="a fraction"),
        pytest.param(2, "0::/", {"cpu.max": "600000 100000"}, 2, id="fewer cores than the quota"),
        pytest.param(32, "0::/a/b", {"a/cpu.max": "250000 100000", "a/b/cpu.max": "500000 100000"}, 3, id="v2 parent"),
        pytest.param(32, "2:cpu,cpuacct:/a/b\n0::/", v1("a", 300000) | v1("a/b", -1), 3, id="v1 parent"),
        pytest.param(32, "2:cpu:/docker/id", v1(".", 200000), 2, id="v1 container"),
        pytest.param(4, "3:cpuset:/a\n2:cpu:/", v1("a", 100000), 4, id="another controller"),
    ],
)
def test_the_lowest_limit_counts(tmp_path: Path, cores: int, cgroup: str, files: dict[str, str], expected: int) -> None:
    tree = {f"sys/fs/cgroup/{name}": text for name, text in files.items()} | {"nproc": f"#!/bin/sh\necho {cores}"}
    if cgroup:
        tree["proc/self/cgroup"] = cgroup
    for name, text in tree.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(f"{text}\n")
    (tmp_path / "nproc").chmod(0o755)
    variables = {"PATH": f"{tmp_path}:{os.environ['PATH']}"}
    assert int(subprocess.check_output([Path(__file__).with_name("cpus.sh"), tmp_path], env=variables)) == expected
