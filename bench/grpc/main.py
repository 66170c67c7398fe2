"""Measures unary gRPC calls under h2load: a service of Troupe beside the two ordinary servers of grpc++."""

import argparse
import os
import re
import statistics
import subprocess
import tempfile
from pathlib import Path

HERE = Path(__file__).resolve().parent
BUILD = HERE.parent.parent / "build"
TOKEN = "a-token-for-this-benchmark-only"
MESSAGE = b"\x0a\x40" + b"x" * 64
FRAME = b"\0" + len(MESSAGE).to_bytes(4, "big") + MESSAGE
LOADS = [(1, 1), (16, 1), (8, 32)]  # connections, and calls at once on each


def build_grpcpp() -> Path:
    folder = BUILD / "grpcpp"
    program = folder / "grpcpp-echo"
    if program.exists() and program.stat().st_mtime > (HERE / "grpcpp_echo.cc").stat().st_mtime:
        return program
    folder.mkdir(parents=True, exist_ok=True)
    subprocess.run(["protoc", f"-I{HERE}", f"--cpp_out={folder}", f"--grpc_out={folder}",
                    "--plugin=protoc-gen-grpc=/usr/bin/grpc_cpp_plugin", "echo.proto"], check=True)
    libraries = subprocess.check_output(["pkg-config", "--libs", "grpc++", "protobuf"], text=True).split()
    # It gets the allocator of our programs too.
    subprocess.run(["g++", "-O2", "-DNDEBUG", f"-I{folder}", str(HERE / "grpcpp_echo.cc"), str(folder / "echo.grpc.pb.cc"),
                    "-o", str(program), *libraries, "-Wl,--no-as-needed", "-ltcmalloc_minimal"], check=True)
    return program


def processor_seconds(process: int) -> float:
    fields = Path(f"/proc/{process}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def measure(command: list[str], body: Path, load: tuple[int, int], calls: int) -> tuple[float, float]:
    """Returns calls per second, and microseconds of the server's processor time for each."""
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as server:
        assert server.stdout
        port = int(server.stdout.readline())
        before = processor_seconds(server.pid)
        report = subprocess.check_output(
            ["h2load", "-n", str(calls), "-c", str(load[0]), "-m", str(load[1]), "-d", str(body), "-H", "te: trailers",
             "-H", "content-type: application/grpc", "-H", f"authorization: Bearer {TOKEN}",
             f"http://127.0.0.1:{port}/bench.Echo/Call"], text=True, timeout=300)
        used = processor_seconds(server.pid) - before
    rate = re.search(r"([\d.]+) req/s", report)
    # A call that fails has status 200 as well, but no message.
    if not rate or f"({calls * len(FRAME)}) data" not in report:
        raise SystemExit(f"{command[0]} has not answered every call:\n{report}")
    return float(rate[1]), used / calls * 1e6


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--calls", type=int, default=40000, help="in each run")
    parser.add_argument("--rounds", type=int, default=3, help="the servers take turns; the median counts")
    parser.add_argument("--node", default=str(BUILD / "release/bin/troupe-grpc-echo"))
    options = parser.parse_args()
    peer = str(build_grpcpp())
    with tempfile.TemporaryDirectory() as name:
        body, token, config = (Path(name) / file for file in ("body", "token", "node.yaml"))
        body.write_bytes(FRAME)
        token.touch(0o600)
        token.write_text(TOKEN)
        config.write_text(f"log: {{level: warn}}\nhttp: {{enabled: true, port: 0, token_file: {token}}}\n")
        servers = {"Troupe": [options.node, str(config)], "grpc++ sync": [peer, "sync"],
                   "grpc++ callback": [peer, "callback"]}
        print("connections x calls | server | calls/s (lowest to highest) | processor us per call")
        for load in LOADS:
            runs = [{server: measure(command, body, load, options.calls) for server, command in servers.items()}
                    for _ in range(options.rounds)]
            for server in servers:
                rates = [run[server][0] for run in runs]
                print(f"{load[0]} x {load[1]} | {server} | {statistics.median(rates):.0f} ({min(rates):.0f} to "
                      f"{max(rates):.0f}) | {statistics.median(run[server][1] for run in runs):.0f}", flush=True)


if __name__ == "__main__":
    main()
