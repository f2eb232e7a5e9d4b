"""Renders the chart with the Helm that the variable HELM names."""

import os
import subprocess
import tempfile
from pathlib import Path
from typing import Any

import yaml

ROOT = Path(__file__).resolve().parents[2]
CHART = ROOT / "deploy" / "helm" / "rollcall"
Values = dict[str, Any]


def helm(command: str, values: Values, *flags: str) -> tuple[int, str]:
    """Runs Helm with these values, for an open cluster unless they have `settings.auth`. Returns the exit code and the output."""
    return helm_with_file(command, yaml.safe_dump(values | {"settings": {"auth": "off"} | values.get("settings", {})}), *flags)


def helm_with_file(command: str, values: str, *flags: str) -> tuple[int, str]:
    """Runs Helm with just this text as its values file."""
    with tempfile.NamedTemporaryFile("w", suffix=".yaml") as file:
        file.write(values)
        file.flush()
        names = ["registry"] if command == "template" else []
        arguments = [os.environ["HELM"], command, *names, str(CHART), "--namespace", "apps", "--values", file.name, *flags]
        # Keeps the credentials of the user's own cluster out of the tests.
        environment = os.environ | {"KUBECONFIG": os.devnull}
        done = subprocess.run(arguments, check=False, env=environment, text=True, capture_output=True)
        return done.returncode, done.stdout + done.stderr if done.returncode else done.stdout


def objects(values: Values, *flags: str, version: str = "1.37") -> list[Any]:
    code, text = helm("template", values, f"--kube-version={version}", *flags)
    assert code == 0, text
    return [found for found in yaml.safe_load_all(text) if found]
