"""Records nginx under wrk between two network namespaces, with a scan and a short flood amid the load.

Both namespaces are new and have no way out, and all processes end with the test. It needs root.
"""
import json
import os
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from captures import SERVER, TROUPE, alerts, tcp, troupe

TARGET, SCANNER = "10.0.0.2", "10.0.0.3"
SPOOFED = 0xC6120000  # 198.18.0.0/15 is set aside for tests, and the server has no route to it.
NGINX = """pid nginx.pid; events { worker_connections 1000; }
http { access_log off; server { listen 10.0.0.2:80; return 200 "hello"; } }"""


def enter_namespaces():
    if sys.argv[1:] == ["--inside"]:
        assert os.getpid() == 1 and len(Path("/proc/net/route").read_text().splitlines()) <= 1
        return
    os.environ["PATH"] += ":/usr/sbin:/sbin"
    unshare = ["unshare", "--net", "--pid", "--mount-proc", "--kill-child"]
    if not all(map(shutil.which, ["nginx", "wrk", "tcpdump"])) or subprocess.call([*unshare, "true"]) != 0:
        print("skipped: it needs root, nginx, wrk and tcpdump")
        sys.exit(77)
    os.execvp("unshare", [*unshare, sys.executable, "-B", __file__, "--inside"])


def start(ready, *command):
    process = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
    assert any(ready in line for line in process.stderr), command
    return process


def start_server(folder):
    holder = start("ready", "unshare", "--net", "sh", "-c", "echo ready >&2; exec sleep 600")
    enter = ["nsenter", "--net", "--target", str(holder.pid)]
    subprocess.run(["ip", "-batch", "-"], text=True, check=True,
                   input=f"""link add near type veth peer name far netns {holder.pid}
        address add 10.0.0.1/24 dev near\naddress add {SCANNER}/24 dev near\nlink set near up\n""")
    subprocess.run([*enter, "ip", "-batch", "-"], text=True, check=True,
                   input=f"address add {TARGET}/24 dev far\nlink set far up\n")
    (folder / "nginx.conf").write_text(NGINX)
    subprocess.run([*enter, "nginx", "-p", folder, "-c", "nginx.conf", "-e", "stderr"], check=True)
    socket.create_connection((TARGET, 80), timeout=30).close()


def load(*options):
    return subprocess.Popen(["wrk", "-t1", "-c100", "-d2s", *options, f"http://{TARGET}/"], stdout=subprocess.DEVNULL)


def scan_and_flood():
    for port in range(1, 201):
        with socket.socket() as probe:
            probe.bind((SCANNER, 0))
            probe.connect_ex((TARGET, port))
    with socket.socket(socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_RAW) as raw:
        for i in range(5000):
            raw.sendto(tcp(SPOOFED + i, SERVER, 40000, 80), (TARGET, 0))


def wait_until(condition):
    deadline = time.monotonic() + 60
    while not condition():
        assert time.monotonic() < deadline, "the condition did not come true"
        time.sleep(0.01)


def record(path, meanwhile):
    recorder = start("listening", "tcpdump", "-ni", "near", "-s", "128", "-B", "65536", "-Z", "root", "-w", path)
    clients = [load(), load("-H", "Connection: close")]
    wait_until(lambda: os.path.getsize(path) > 100_000)
    meanwhile()
    assert [client.wait() for client in clients] == [0, 0]
    time.sleep(1.1)  # tcpdump takes packets from the kernel once a second.
    recorder.terminate()
    recorder.wait()


def subjects(found):
    return sorted((alert["kind"], alert["target" if alert["kind"] == "flood" else "source"]) for alert in found)


def main(folder):
    start_server(folder)
    record(folder / "load.pcap", lambda: None)
    flows = troupe("features", folder / "load.pcap").stdout.count("\n") - 1
    assert flows >= 500, flows
    assert alerts(folder / "load.pcap") == [], troupe("detect", folder / "load.pcap").stdout

    watcher = start("watching", TROUPE, "detect", "-i", "near", "--format", "jsonl")
    record(folder / "attack.pcap", scan_and_flood)
    recorded = subjects(alerts(folder / "attack.pcap"))
    assert recorded == [("flood", TARGET), ("scan", SCANNER)], recorded
    lines = [watcher.stdout.readline() for _ in recorded]  # They must come while the link is quiet.
    watcher.send_signal(signal.SIGINT)
    live = subjects(map(json.loads, lines + watcher.stdout.readlines()))
    assert (live, watcher.wait()) == (recorded, 0), live
    print(f"no alert for a load of {flows} flows; amid it, live and from the file: {recorded}")


if __name__ == "__main__":
    enter_namespaces()
    with tempfile.TemporaryDirectory() as scratch:
        main(Path(scratch))
