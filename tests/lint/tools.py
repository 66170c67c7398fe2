"""tools.py NAME ARGUMENT...: runs eslint, flake8, mypy or shellcheck in the version that this folder pins.

They are installed in build/linters at their first use, and again when a pin has changed.
"""
import fcntl
import os
import shutil
import subprocess
import sys
from pathlib import Path

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]
FOLDER = ROOT / "build/linters"


def run(*command: str | Path) -> None:
    if subprocess.run(command, stdout=sys.stderr).returncode != 0:
        sys.exit(f"lint: could not install the linters in {FOLDER}; the error is above")


def programs_of_npm() -> Path:
    (FOLDER / "npm").mkdir(exist_ok=True)
    run("sh", ROOT / "tests/integration/exports/install.sh", HERE, FOLDER / "npm")
    return FOLDER / "npm/node_modules/.bin"


def programs_of_pypi() -> Path:
    environment, requirements = FOLDER / "python", HERE / "requirements.txt"
    version = (ROOT / ".python-version").read_text().strip()
    stamp, wanted = environment / "installed.txt", f"{environment} {version}\n{requirements.read_text()}"
    if not (stamp.exists() and stamp.read_text() == wanted and (environment / "bin/python").exists()):
        python = sys.executable if sys.version.startswith(f"{version}.") else shutil.which(f"python{version}")
        if not python:
            sys.exit(f"lint: the linters need Python {version}. Put python{version} on the path")
        run(python, "-m", "venv", "--clear", environment)
        run(environment / "bin/pip", "install", "--quiet", "--disable-pip-version-check", "--requirement", requirements)
        stamp.write_text(wanted)
    return environment / "bin"


def program(name: str) -> Path:
    FOLDER.mkdir(parents=True, exist_ok=True)
    with open(FOLDER / "lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        return (programs_of_npm() if name == "eslint" else programs_of_pypi()) / name


if __name__ == "__main__":
    if len(sys.argv) < 2 or sys.argv[1] not in ("eslint", "flake8", "mypy", "shellcheck"):
        sys.exit(__doc__)
    path = program(sys.argv[1])
    os.execv(path, [path, *sys.argv[2:]])
