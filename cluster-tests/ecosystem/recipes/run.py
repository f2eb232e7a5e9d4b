"""Compiles one Java recipe of docs/use/testing.md as it stands there, and runs it with JUnit.

    run.py CLASS "$(scripts/ecosystem.sh)" [PROGRAM]

With PROGRAM, the recipe finds it as `rollcall`. Without it, this builds the image `rollcall`, for which it must run
in scripts/docker-engine.sh.
"""

import os
import pathlib
import re
import subprocess
import sys
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[3]
APPLICATION = "@org.springframework.boot.autoconfigure.SpringBootApplication class Application {}"


def blocks(language):
    return re.findall(rf"```{language}\n(.*?)```", (ROOT / "docs/use/testing.md").read_text(), re.DOTALL)


def main(name, prepared, program=None):
    paths = dict(line.split("=", 1) for line in prepared.splitlines())
    with tempfile.TemporaryDirectory() as scratch:
        project = pathlib.Path(scratch)
        environment = {**os.environ, "PATH": f"{project}:{os.environ['PATH']}"}
        if program:
            (project / "rollcall").symlink_to(pathlib.Path(program).resolve())
        else:
            subprocess.run(["docker", "build", "--quiet", "-t", "rollcall", ROOT], check=True)
            # The engine cannot pull the image of the reaper, and ends with all its containers anyway.
            environment |= {"TESTCONTAINERS_RYUK_DISABLED": "true", "TESTCONTAINERS_CHECKS_DISABLE": "true"}
            # Inside a container, Testcontainers would pull an image to look for the engine, which is on this network.
            environment["TESTCONTAINERS_HOST_OVERRIDE"] = "127.0.0.1"

        def run(*command):
            subprocess.run(command, cwd=project, env=environment, check=True)

        run("sh", "-c", blocks("sh")[0])
        [recipe] = [block for block in blocks("java") if f"class {name} " in block]
        (project / f"{name}.java").write_text(f"package shop;\n{recipe}")
        (project / "Application.java").write_text(f"package shop;\n{APPLICATION}")
        (project / "application.properties").write_text(blocks("properties")[0])
        class_path = f"{project}:{paths['recipes']}"
        run(paths["java"] + "c", "-cp", class_path, "-d", ".", f"{name}.java", "Application.java")
        # The Nacos client keeps copies of configurations in the home folder, and would answer from those of an earlier run.
        java = [paths["java"], "-XX:TieredStopAtLevel=1", f"-Duser.home={project}", "-cp", class_path]
        run(*java, "org.junit.platform.console.ConsoleLauncher", "execute", "--fail-if-no-tests", "-c", f"shop.{name}")
    print(f"recipes: 1 passed, 0 failed; {name}")


main(*sys.argv[1:])
