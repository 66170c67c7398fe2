"""tutorial.py PAGE PROGRAM...: types the commands of a tutorial into one shell, and compares what they print.

In a block of the language `console`, a line that begins with "$ " is a command, and the lines up to the next one are
all that it prints. Blank lines and the width of spaces do not count. "..." stands for any lines, or for any text within
a line. Comments directly above a block say more:

    <!-- test: repeat -->          a node needs a moment, so each command is repeated until it prints this
    <!-- test: varies REGEX -->    what matches this differs from run to run

A block of Python that begins with "# PATH.py" is saved there. The ports 7000, 7100 to 7102 and 8080
are replaced by free ones.
"""
import contextlib
import os
import re
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[2] / "support"))
from free_port import free_port  # noqa: E402

ROOT = Path(__file__).resolve().parents[3]
END = "the command has ended with"
PATIENCE_SECONDS = 60


def steps_of(page):
    for comments, block in re.findall(r"^((?:<!-- test: [^\n]*\n)*)```(?:console|python)\n(.*?)^```", page, re.M | re.S):
        if file := re.match(r"# (\S+\.py)\n", block):
            yield f"cat >{file[1]} <<'END'\n{block}END", "", [], False
        varying = re.findall(r"test: varies (.*) -->", comments)
        for step in re.split(r"^\$ ", block, flags=re.M)[1:]:
            command, shown = re.fullmatch(r"((?:[^\n]*\\\n)*[^\n]*)\n(.*)", step, re.S).groups()
            yield command, shown, varying, "test: repeat" in comments


def normalized(text, varying):
    for pattern in varying:
        text = re.sub(pattern, "#", text)
    return [" ".join(line.split()) + "\n" for line in text.splitlines() if line.strip()]


def shows(shown, printed, varying):
    pattern = "".join(r"(?:.*\n)*" if line == "...\n" else ".*".join(map(re.escape, line.split("...")))
                      for line in normalized(shown, varying))
    return re.fullmatch(pattern, "".join(normalized(printed, varying))) is not None


@contextlib.contextmanager
def shell_with(programs, http_port):
    with tempfile.TemporaryDirectory() as folder:
        for target in [ROOT / "docs", ROOT / "tests", *programs]:
            Path(folder, target.name).symlink_to(target.resolve())
        environment = {"PATH": f"{folder}:{os.environ['PATH']}", "HOME": folder, "TMPDIR": folder, "LANG": "C.UTF-8",
                       "TROUPE__HTTP__PORT": http_port}
        environment.update(pair for pair in os.environ.items() if pair[0].startswith(("PIP_", "HF_HUB_", "SSL_CERT_")))
        environment["HF_HUB_ETAG_TIMEOUT"] = "86400"  # huggingface_hub 2 overflows on a far longer one of a mirror.
        with subprocess.Popen(["bash"], cwd=folder, env=environment, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, encoding="utf-8", start_new_session=True) as shell:
            try:
                yield shell
            finally:
                os.killpg(shell.pid, signal.SIGKILL)


def run(shell, command):
    """Returns what the command prints, and its exit code."""
    print(f"{command}\nprintf '\\n{END} %s\\n' $?", file=shell.stdin, flush=True)
    printed = ""
    for line in shell.stdout:
        if line.startswith(END):
            return printed, int(line.removeprefix(END))
        printed += line
    sys.exit(f"the shell has ended:\n{printed}")


def check(shell, command, shown, varying, repeats):
    deadline = time.monotonic() + (PATIENCE_SECONDS if repeats else 0)
    while True:
        printed, code = run(shell, command)
        if code == 0 and shows(shown, printed, varying):
            print(f"$ {command}\n{printed}", end="", flush=True)
            return
        if time.monotonic() >= deadline:
            sys.exit(f"$ {command}\nends with {code}, and prints\n{printed}but the page shows\n{shown}")
        time.sleep(0.1)


def main(page, *programs):
    ports = {port: str(free_port()) for port in ("7000", "7100", "7101", "7102", "8080")}
    text = re.sub(r"(?<=127\.0\.0\.1:)(7000|8080)\b|\b710[012]\b", lambda port: ports[port.group()],
                  Path(page).read_text("utf-8"))
    steps = list(steps_of(text))
    assert steps, f"{page} has no commands"
    for command, *_ in steps:  # The default of --node is port 8080, where another node may run.
        asks_node = re.search(r"(teashop|troupe) (cluster|trace|alerts|rollout|deploy|open)", command)
        assert "--node" in command or not asks_node, f"name the node: {command}"
    signal.signal(signal.SIGALRM, lambda *_: sys.exit("a command does not end"))
    with shell_with(map(Path, programs), ports["8080"]) as shell:
        for step in steps:
            signal.alarm(10 * PATIENCE_SECONDS)
            check(shell, *step)


main(*sys.argv[1:])
