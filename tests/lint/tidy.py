"""Runs clang-tidy on the files of a folder at once, because most of its time goes into the headers that they share."""
import json
import os
import re
import shlex
import subprocess
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

FINDING = re.compile(r"^(/.+?):\d+:\d+: (?:fatal )?(?:error|warning): .*\[([\w.,+-]+)\]$", re.MULTILINE)


def flags_of(database: Path) -> list[str]:
    """All include folders and definitions of a build. With these, any header or example compiles as well."""
    flags = {"TROUPE_CONFIG_FOLDER": '-DTROUPE_CONFIG_FOLDER=""'}  # The examples get it from their own project.
    for entry in json.loads(database.read_text()):
        for word in shlex.split(entry["command"].replace(" -isystem ", " -isystem")):
            if word.startswith(("-I", "-isystem", "-D")):
                flags.setdefault(word.removeprefix("-D").split("=")[0], word)
    return ["-std=c++20", *flags.values()]


def batches_of(files: list[str]) -> list[list[str]]:
    """One batch for each folder with sources, and one for the headers of all other folders."""
    with_sources = {os.path.dirname(file) for file in files if file.endswith(".cpp")}
    batches: dict[str | None, list[str]] = {}
    for file in files:
        folder = os.path.dirname(file)
        batches.setdefault(folder if folder in with_sources or folder.startswith("tests/") else None, []).append(file)
    return sorted(batches.values(), key=len, reverse=True)


class Tidy:
    def __init__(self, tree: Path, version: str, flags: list[str], files: list[str]):
        self.tree, self.version, self.flags, self.files = tree, version, flags, files

    def findings(self) -> list[str]:
        with ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
            return sorted({finding for batch in pool.map(self.check, batches_of(self.files)) for finding in batch})

    def check(self, batch: list[str]) -> list[str]:
        # The generated source is below the tree, where .clang-tidy applies. Its name makes the static analyzer look
        # into the included sources.
        with tempfile.NamedTemporaryFile("w", dir=self.tree / "build", prefix="UnifiedSource", suffix=".cpp") as source:
            source.write("".join(f'#include "{self.tree / file}"\n' for file in batch))
            source.flush()
            if len(batch) > 1 and self.run(f"clang++-{self.version}", "-fsyntax-only", source.name).returncode != 0:
                # Two files use the same local name, or one does not compile.
                return self.check(batch[:len(batch) // 2]) + self.check(batch[len(batch) // 2:])
            settings = "tests/.clang-tidy" if batch[0].startswith("tests/") else ".clang-tidy"
            only_new = json.dumps([{"name": str(self.tree / file)} for file in self.files])
            process = self.run(f"clang-tidy-{self.version}", "--quiet", f"--config-file={settings}", "--header-filter=.*",
                               f"--line-filter={only_new}", source.name, "--")
        findings = [match[0].removeprefix(f"{self.tree}/") for match in FINDING.finditer(process.stdout)]
        if process.returncode != 0 and not findings:
            return [f"clang-tidy failed on {' '.join(batch)}:\n{process.stdout}"]
        return findings

    def run(self, *command: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run([*command, *self.flags], cwd=self.tree, text=True, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT)
