"""Runs clang-tidy on each source of the product alone, which finds missing includes, with the deep mode of its analyzer."""
import os
import re
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from clean_files import CleanFiles
from tidy import Tidy, line_filter

PRODUCT_SOURCE = re.compile(r"(messages|actors|runtime|chaos)/.*\.cpp")
SOURCES_PER_SAVE = 10  # A whole run takes hours, so one that is interrupted keeps its results.
# The lint has run these groups. It renames `main`, so exception-escape must run again.
CHECKS = "-bugprone-*,-modernize-*,-performance-*,-readability-*,bugprone-exception-escape"
DEFAULT_NODES = 225_000  # as in clang: how many states the analyzer explores in one function


def passes_deep_analysis(tidy: Tidy) -> bool:
    sources = list(filter(PRODUCT_SOURCE.fullmatch, tidy.files))
    nodes = int(os.environ.get("TROUPE_TIDY_NODES", DEFAULT_NODES))
    budget = ["-Xclang", "-analyzer-config", "-Xclang", f"max-nodes={nodes}"]
    clean_files = CleanFiles(tidy.tree, tidy.flags + budget, tidy.settings() + Path(__file__).read_text(), tidy.files)
    unchecked = [file for file in clean_files.unchecked() if file in sources]
    unproven = set(unchecked)
    print(f"lint: deep analysis of {nodes} states, known to be clean: {len(sources) - len(unchecked)}", flush=True)
    with tempfile.NamedTemporaryFile("w") as only_new, ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        print(line_filter(tidy.tree, tidy.files), file=only_new, flush=True)
        command = [f"clang-tidy-{tidy.version}", "--quiet", f"--checks={CHECKS}", f"@{only_new.name}"]
        processes = pool.map(lambda file: tidy.run(*command, str(tidy.tree / file), "--", *budget), unchecked)
        for index, process in enumerate(processes):
            print(f"[{index + 1}/{len(unchecked)}] {unchecked[index]}", flush=True)
            if process.returncode == 0:
                unproven.remove(unchecked[index])
            else:
                print(process.stdout, flush=True)
            if index % SOURCES_PER_SAVE == 0:
                clean_files.remember(unproven)
    clean_files.remember(unproven)
    print(f"lint: failed: {' '.join(sorted(unproven))}" if unproven else "lint: no findings")
    return not unproven
