"""Servers of a test's own, for a `with` statement, which begin with what a release has stored."""
import contextlib
import glob
import http.server
import json
import os
import shutil
import subprocess
import tempfile
import threading
from pathlib import Path

from programs import run, wait_for


def postgresql_tool(name):
    return Path(max(glob.glob("/usr/lib/postgresql/*/bin"))) / name


def psql(address, *arguments):
    return run(postgresql_tool("psql"), "-XAtq", "-v", "ON_ERROR_STOP=1", *arguments, address).stdout


@contextlib.contextmanager
def postgresql(dump=os.devnull):
    """Yields the address, which is a socket in a temporary folder."""
    with tempfile.TemporaryDirectory() as folder:
        options = {"cwd": folder}
        if os.getuid() == 0:  # PostgreSQL does not run as root.
            shutil.chown(folder, "nobody")
            options["user"] = "nobody"
        run(postgresql_tool("initdb"), "--no-sync", "--no-locale", "-E", "UTF8", "--auth=trust", "-U", "troupe", "data",
            **options)
        run(postgresql_tool("pg_ctl"), "-D", "data", "-l", "log", "-o", f"-F -h '' -k {folder}", "start", **options)
        try:
            address = f"user=troupe dbname=postgres host={folder}"
            psql(address, "-f", dump)
            yield address
        finally:
            run(postgresql_tool("pg_ctl"), "-D", "data", "-m", "immediate", "stop", **options)


@contextlib.contextmanager
def redis(dump, port):
    """Yields the port."""
    log = dump.with_suffix(".log")
    command = ["redis-server", "--bind", "127.0.0.1", "--port", str(port), "--dbfilename", dump.name]
    with log.open("w") as output, subprocess.Popen(command, cwd=dump.parent, stdout=output) as server:
        try:
            wait_for(lambda: "Ready to accept" in log.read_text() or server.poll() is not None, "Redis is ready")
            assert server.poll() is None, log.read_text()
            yield port
        finally:
            server.kill()


@contextlib.contextmanager
def webhook(url_file, status):
    """Writes its address into the file, and yields the list of the notifications that arrive."""
    notifications = []

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
            notifications.append({"id": self.headers["webhook-id"], "body": body})
            self.send_response(status)
            self.end_headers()

        def log_message(self, *_):
            pass

    with http.server.HTTPServer(("127.0.0.1", 0), Handler) as server:
        url_file.touch(0o600)
        url_file.write_text(f"http://127.0.0.1:{server.server_port}/")
        threading.Thread(target=server.serve_forever, args=(0.05,)).start()
        try:
            yield notifications
        finally:
            server.shutdown()
