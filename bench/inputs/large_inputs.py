#!/usr/bin/env python3
"""Measures time and peak memory on many, large and live inputs.

  large_inputs.py each CAPTURE...     runs `troupe discover` on each capture
  large_inputs.py large               reads a capture of 2 GB, made from those of tests/captures
  large_inputs.py live                sends 50,000 DNS queries a second over loopback, in a network namespace (as root)
"""
import argparse
import collections
import os
import pathlib
import re
import signal
import socket
import statistics
import struct
import subprocess
import sys
import tempfile
import threading
import time

ROOT = pathlib.Path(__file__).resolve().parents[2]
Run = collections.namedtuple("Run", "code seconds megabytes output")


def measure(*command):
    started = time.monotonic()
    process = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    output = process.stdout.read()
    _, status, usage = os.wait4(process.pid, 0)
    return Run(os.waitstatus_to_exitcode(status), time.monotonic() - started, usage.ru_maxrss * 1024 / 1e6, output)


def each(options):
    runs = [measure(options.troupe, "discover", path) for path in options.captures]
    for path, run in zip(options.captures, runs):
        if run.code != 0:
            print(f"{os.path.basename(path)}: exit code {run.code}: {run.output.splitlines()[-1].strip()}")
    seconds = [run.seconds for run in runs]
    print(f"exit codes {dict(collections.Counter(run.code for run in runs))}; median {statistics.median(seconds):.2f} s, "
          f"at most {max(seconds):.2f} s and {max(run.megabytes for run in runs):.0f} MB")


def large(options):
    """Each round repeats the recorded packets with other addresses, and adds a transfer of full packets."""
    recorded = b"".join(subprocess.check_output(["editcap", "-F", "pcap", path, "-"])[24:] for path in sorted(ROOT.glob("tests/captures/*.pcap")))
    with tempfile.NamedTemporaryFile(suffix=".pcap") as file:
        file.write(struct.pack("<IHHiIII", 0xa1b2c3d4, 2, 4, 0, 0, 262144, 1))
        for number in range(options.rounds):
            addresses = struct.pack(">II", 0x0a000000 + number, 0x0a000000 + number)
            file.write(recorded.replace(b"\x7f\0\0\1" * 2, addresses))
            header = struct.pack("<IIII", 1, 0, 1454, 1454) + bytes(12) + struct.pack(">HHHIBBH", 0x800, 0x4500, 1440, 0, 64, 6, 0) + addresses
            for sequence in range(0, (2**31 * (number + 1) // options.rounds - file.tell()) // 1470 * 1400, 1400):
                file.write(header + struct.pack(">HHIIH6x", 50000, 9000, sequence, 0, 0x5018) + os.urandom(1400))
        file.flush()
        for command in ["classify", "discover"]:
            run = measure(options.troupe, command, file.name)
            print(f"{command}: {file.tell() / 1e9:.2f} GB, exit code {run.code}, {run.seconds:.1f} s, {run.megabytes:.0f} MB")


def send(options, process):
    """Sends flows of 25 packets. Returns the number of packets, and the memory of the process in each sixth of the time."""
    query = bytes.fromhex("01000001000000000000076578616d706c65036f72670000010001")
    total = options.rate * options.seconds
    memory = []
    with socket.socket(type=socket.SOCK_DGRAM) as sender, socket.socket(type=socket.SOCK_DGRAM) as server:
        server.bind(("", 53))
        started = time.monotonic()
        for flow in range(total // 25):
            target = (socket.inet_ntoa(struct.pack(">I", 0x7f010000 + flow % options.max_flows)), 53)
            for number in range(25):
                sender.sendto(bytes([flow % 256, number]) + query, target)
            if flow % 10 == 0:
                time.sleep(max(0, started + flow * 25 / options.rate - time.monotonic()))
            if (flow + 1) % (total // 150) == 0:
                memory.append(round(int(pathlib.Path(f"/proc/{process.pid}/statm").read_text().split()[1]) * 4096 / 1e6))
    return total, memory


def live(options):
    if not options.inside:
        sys.exit(subprocess.call(["unshare", "--net", sys.executable, *sys.argv, "--inside"]))
    subprocess.check_call(["ip", "link", "set", "lo", "up"])
    tcpdump = None if options.interface else subprocess.Popen("tcpdump -i lo -B 32768 -w - udp".split(), stdout=subprocess.PIPE)
    process = subprocess.Popen([options.troupe, options.command, *(["-"] if tcpdump else ["--interface", "lo"])],
                               stdin=tcpdump and tcpdump.stdout, stdout=subprocess.PIPE, text=True)
    name_times = []

    def watch():
        for line in process.stdout:
            if " DNS " in line:
                name_times.append(time.monotonic())
            elif re.match(r"read as|note|.* x .*first", line):
                print(line.strip())

    watcher = threading.Thread(target=watch)
    watcher.start()
    time.sleep(1)
    started = time.monotonic()
    total, memory = send(options, process)
    elapsed = time.monotonic() - started
    time.sleep(2)
    (tcpdump or process).send_signal(signal.SIGINT)
    watcher.join()
    print(f"sent {total} packets of {min(total // 25, options.max_flows)} flows in {elapsed:.1f} s; {len(name_times)} lines with a name, the first after "
          f"{name_times[0] - started:.2f} s; MB {memory}; exit code {process.wait()}")


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("part", choices=["each", "large", "live"])
    parser.add_argument("captures", nargs="*")
    parser.add_argument("--troupe", default=str(ROOT / "build/release/bin/troupe"))
    parser.add_argument("--rounds", type=int, default=500, help="of the large capture; each has about 120 flows")
    parser.add_argument("--command", choices=["classify", "discover"], default="classify")
    parser.add_argument("--interface", action="store_true", help="capture without tcpdump")
    parser.add_argument("--max-flows", type=int, default=1_000_000, help="of the live stream; after so many, the first ones go on")
    parser.add_argument("--rate", type=int, default=50_000)
    parser.add_argument("--seconds", type=int, default=120)
    parser.add_argument("--inside", action="store_true", help=argparse.SUPPRESS)
    arguments = parser.parse_args()
    {"each": each, "large": large, "live": live}[arguments.part](arguments)
