"""Draws mutants, builds and runs them. It serves the mutants of Troupe's runtime and those of a user's program."""
import collections
import hashlib
import os
import re
import signal
import subprocess

import mutation


def run(command, **more):
    return subprocess.run(command, capture_output=True, text=True, check=False, errors="replace", **more)


def execute(command, folder, seconds, **environment):
    """Runs a test or a simulation. Returns its exit code and output, or None if it takes longer than `seconds`. Ends
    all processes that it has started."""
    process = subprocess.Popen(command, cwd=folder, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True,
                               errors="replace", start_new_session=True, env={**os.environ, **environment})
    try:
        output = process.communicate(timeout=seconds)[0]
        return process.returncode, output
    except subprocess.TimeoutExpired:
        return None
    finally:
        try:
            os.killpg(process.pid, signal.SIGKILL)
        except ProcessLookupError:
            pass
        process.communicate()


def say(text):
    print(text, flush=True)


def ranked(seed, file, changes):
    """Gives each change a random rank that does not depend on other changes, so that most mutants stay the same when
    the code changes. Equal changes of one file are counted, or all of them would have the same rank."""
    seen = collections.Counter()
    for change in changes:
        text = f"{seed} {file} {change.rule} {change.before} {change.after}"
        seen[text] += 1
        yield hashlib.sha256(f"{text} {seen[text]}".encode()).digest(), file, change


def draw(texts, seed, count):
    """Returns `count` mutants, numbered from 1. None of them overlaps with another."""
    places = [place for file, text in texts.items() for place in ranked(seed, file, mutation.changes_of(text))]
    places.sort(key=lambda place: place[0])
    taken = collections.defaultdict(list)
    drawn = {}
    for _, file, change in places:
        if len(drawn) == count:
            break
        if any(change.start < end and start < change.end for start, end in taken[file]):
            continue
        taken[file].append((change.start, change.end))
        drawn[len(drawn) + 1] = (file, change)
    return drawn


def broken(output, texts, chosen):
    """The mutants that stand where the compiler reports an error; or else where it has a note; or else all of such a file."""
    lines = collections.defaultdict(set)
    for number, (file, change) in chosen.items():
        for line in range(change.line, change.line + change.before.count("\n") + 1):
            lines[(file, line)].add(number)
    for pattern in (r"([\w/.-]+):(\d+):\d+: error", r"([\w/.-]+):(\d+):"):
        places = {(file, int(line)) for path, line in set(re.findall(pattern, output))
                  for file in texts if f"/{path}".endswith(f"/{file}")}
        if wrong := set().union(*(lines[place] for place in places)):
            return wrong
    files = {file for file, line in places}
    return {number for number, (file, change) in chosen.items() if file in files}


def one_line(text):
    return " ".join(text.split())
