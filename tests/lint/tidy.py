"""Runs clang-tidy on many files at once, because most of its time goes into the headers that they share."""
import json
import os
import re
import shlex
import subprocess
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import IO

from clean_files import CleanFiles

FINDING = re.compile(r"^(/.+?):\d+:\d+: (?:fatal )?(?:error|warning): .*\[([\w.,+-]+)\]$", re.MULTILINE)
ERROR = re.compile(r"^(/.+?):\d+:\d+: (?:fatal )?error: ", re.MULTILINE)
HIDING = re.compile(r"^(/.+?\.cpp):\d+:\d+: note: .*(?:is hidden by|previous definition|found by name lookup)", re.MULTILINE)
SOURCE_IN_NOTE = re.compile(r"^(/.+?\.cpp):\d+:\d+: note: ", re.MULTILINE)
# Each file gets its own name for these. Otherwise each program would need a batch of its own.
ENTRY_POINTS = ("main", "LLVMFuzzerTestOneInput")
# A file is read with those of its first folder here. Tests have other settings, and the helpers of these folders have
# equal names, which would make clang-tidy read a batch twice.
BATCH_FOLDERS = ("tests/actors/apps/discovery/pipeline/", "tests/actors/", "tests/fuzz/", "tests/chaos/", "tests/", "")
# Functions that use JSON or maps spend any budget of nodes. `./dev check tidy` has the deep analysis.
SHALLOW_ANALYSIS = ["-Xclang", "-analyzer-config", "-Xclang", "mode=shallow,max-nodes=5000"]


def flags_of(database: Path) -> list[str]:
    """All include folders and definitions of a build. With these, any header or example compiles as well."""
    flags = {"TROUPE_CONFIG_FOLDER": '-DTROUPE_CONFIG_FOLDER=""'}  # The examples get it from their own project.
    for entry in json.loads(database.read_text()):
        for word in shlex.split(entry["command"].replace(" -isystem ", " -isystem")):
            if word.startswith(("-I", "-isystem", "-D")):
                flags.setdefault(word.removeprefix("-D").split("=")[0], word)
    gcc_folder = Path(subprocess.check_output(["g++", "-print-libgcc-file-name"], text=True)).parent
    return ["-std=c++23", f"--gcc-install-dir={gcc_folder}", "-w", "-ferror-limit=0", *flags.values()]


def batches_of(files: list[str]) -> list[list[str]]:
    batches: dict[str, list[str]] = {}
    for file in files:
        batches.setdefault(next(filter(file.startswith, BATCH_FOLDERS)), []).append(file)
    return sorted(batches.values(), key=len, reverse=True)


def line_filter(tree: Path, files: list[str]) -> str:
    """The text of a response file that limits findings to these files. Linux allows an argument only 128 KiB."""
    return json.dumps("--line-filter=" + json.dumps([{"name": str(tree / file)} for file in files]))


class Tidy:
    def __init__(self, tree: Path, version: str, flags: list[str], files: list[str]):
        self.tree, self.version, self.flags, self.files = tree, version, flags, files
        self.blamed: set[str] = set()

    def findings(self) -> list[str]:
        clean_files = CleanFiles(self.tree, self.flags, self.settings(), self.files)
        unchecked = clean_files.unchecked()
        print(f"lint: clang-tidy, known to be clean: {len(self.files) - len(unchecked)}", flush=True)
        with ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
            batches = [part for parts in pool.map(self.compiling_parts, batches_of(unchecked)) for part in parts]
            batches.sort(key=len, reverse=True)
            findings = sorted({finding for batch in pool.map(self.check, batches) for finding in batch})
        clean_files.remember(self.blamed)
        return findings

    def settings(self) -> str:
        """What decides about findings, beside flags and sources. The versions of packages stand for their headers."""
        packages = subprocess.check_output(["dpkg-query", "-W", "*-dev", f"clang-tidy-{self.version}"], text=True)
        files = [self.tree / ".clang-tidy", *sorted(self.tree.glob("*/.clang-tidy")), Path(__file__)]
        return repr([re.findall(r".+\t.+", packages), *(file.read_text() for file in files)])

    def source_of(self, batch: list[str]) -> IO[str]:
        # It is below the tree, where .clang-tidy applies. Its name makes the static analyzer look into the included sources.
        source = tempfile.NamedTemporaryFile("w", dir=self.tree / "build", prefix="UnifiedSource", suffix=".cpp")
        for index, file in enumerate(batch):
            for name in ENTRY_POINTS:
                source.write(f"#undef {name}\n#define {name}(...) {name.lower()}_{index}(__VA_ARGS__)\n")
            source.write(f'#include "{self.tree / file}"\n')
        source.flush()
        return source

    def compiling_parts(self, batch: list[str]) -> list[list[str]]:
        """Takes out files until the declarations of the others compile together: two may use the same local name."""
        kept = batch
        while len(kept) > 1:
            with self.source_of(kept) as source:
                process = self.run(f"clang++-{self.version}", "-fsyntax-only", "-Xclang", "-skip-function-bodies",
                                   source.name)
            if process.returncode == 0:
                break
            kept = self.without_blamed(kept, process.stdout)
        rest = [file for file in batch if file not in kept]
        return [kept, *self.compiling_parts(rest)] if rest else [kept]

    def without_blamed(self, batch: list[str], errors: str) -> list[str]:
        blamed = {match[1].removeprefix(f"{self.tree}/") for match in ERROR.finditer(errors)}
        if any(file.endswith(".hpp") for file in blamed):  # Others include it too, so the source with that name must go.
            blamed = {match[1].removeprefix(f"{self.tree}/") for match in HIDING.finditer(errors)} or blamed
        others = [file for file in batch if file not in blamed]
        if 0 < len(others) < len(batch):
            return others
        print(f"lint: halving {len(batch)} files is slow. Rename what clashes in {' '.join(sorted(blamed))}", flush=True)
        return batch[:len(batch) // 2]

    def check(self, batch: list[str]) -> list[str]:
        settings = "tests/.clang-tidy" if batch[0].startswith("tests/") else ".clang-tidy"
        with self.source_of(batch) as source, tempfile.NamedTemporaryFile("w") as only_new:
            print(line_filter(self.tree, self.files), file=only_new, flush=True)
            process = self.run(f"clang-tidy-{self.version}", "--quiet", f"--config-file={settings}", "--header-filter=.*",
                               f"@{only_new.name}", source.name, "--", *SHALLOW_ANALYSIS)
        errors = "\n".join(line for line in process.stdout.splitlines() if line.endswith("[clang-diagnostic-error]"))
        if errors and len(batch) > 1:  # A function has an error, or uses a name that is ambiguous in this batch.
            print(f"lint: clang-tidy reads {len(batch)} files again in parts, because of\n{errors}", flush=True)
            kept = self.without_blamed(batch, errors)
            return self.check(kept) + self.check([file for file in batch if file not in kept])
        print(f"lint: clang-tidy has read {batch[0]} and {len(batch) - 1} more", flush=True)
        findings = [match[0].removeprefix(f"{self.tree}/") for match in FINDING.finditer(process.stdout)]
        for pattern in FINDING, SOURCE_IN_NOTE:  # The analyzer follows calls from one source of a batch into another.
            self.blamed.update([os.path.relpath(match[1], self.tree) for match in pattern.finditer(process.stdout)])
        if process.returncode not in (0, 1) or errors or any(finding.startswith(("/", "build/")) for finding in findings):
            self.blamed.update(batch)  # It was not read to its end, or a finding is in none of its files.
        if process.returncode != 0 and not findings:
            self.blamed.update(batch)
            return [f"clang-tidy failed on {' '.join(batch)}:\n{process.stdout}"]
        return findings

    def run(self, *command: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run([*command, *self.flags], cwd=self.tree, text=True, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT)
