"""What the scripts say on other systems, and about programs for other systems."""

import os
import shutil
import subprocess
from pathlib import Path

import pytest

SCRIPTS = Path(__file__).parent


def run(script, *arguments, path=os.environ["PATH"]):
    return subprocess.run([SCRIPTS / script, *arguments], env={"PATH": path}, capture_output=True, text=True, check=False)


@pytest.mark.parametrize(
    ("system", "script", "advice"),
    [("MINGW64_NT", "run-cluster.sh", "rollcall.exe"), ("MINGW64_NT", "test.sh", "WSL"), ("Darwin", "test.sh", "Linux")],
)
def test_a_system_without_the_tools_gets_one_line_of_advice(tmp_path, system, script, advice):
    for tool in ("bash", "dirname"):
        (tmp_path / tool).symlink_to(shutil.which(tool))
    (tmp_path / "uname").write_text(f"#!/bin/sh\necho {system}\n")
    (tmp_path / "uname").chmod(0o755)
    ended = run(script, path=tmp_path)
    (line,) = ended.stderr.splitlines()
    assert ended.returncode == 1 and advice in line


def windows_header(machine):
    return b"MZ".ljust(60, b"\0") + (64).to_bytes(4, "little") + b"PE\0\0" + machine.to_bytes(2, "little")


@pytest.mark.parametrize(
    ("program", "flags", "error"),
    [
        (windows_header(0x8664), ["--system", "linux"], "is for windows, not for linux"),
        (windows_header(0x8664), ["--processor", "aarch64"], "is for x86_64, not for aarch64"),
        (windows_header(0xAA64), [], "is no program for"),
        (b"", [], "is no program for"),
        (b"", ["--system", "macos"], "--system needs linux or windows"),
    ],
)
def test_a_release_has_no_program_of_the_wrong_kind(tmp_path, program, flags, error):
    (tmp_path / "program").write_bytes(program)
    ended = run("release.sh", "--program", tmp_path / "program", "--into", tmp_path, *flags)
    assert ended.returncode == 1 and error in ended.stderr
