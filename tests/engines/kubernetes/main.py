"""Tries config/kubernetes/troupe.yaml, as root and in namespaces of its own. docs/guides/kubernetes.md lists the trials."""
import argparse
import contextlib
import http.client
import json
import os
import pathlib
import secrets
import shutil
import signal
import ssl
import sys
import tempfile
import time
import traceback

from container import SOURCE, make_image
from control_plane import PODS, ControlPlane, eventually, kubectl, servers
from load import post, under_load
from pods import SERVICE_NAME, Pods
from testbed import DATABASE_ADDRESS, Database, enter_own_namespaces, run

MANIFEST = pathlib.Path("local/share/troupe/config/kubernetes/troupe.yaml")
TOKEN = secrets.token_hex()
SERVING = """
serving: {services: {model: {code: "/run/troupe/config/model.py:handle"}}}
services: {model: {workers: 2, deadline: 2m, retries.attempts: 1}}
"""
NAMES = [f"troupe-{number}" for number in range(5)]


def prepare_network():
    run("ip", "-batch", "-", input="link set lo up\nlink add switch address 02:00:00:00:00:01 up type bridge\n"
        f"address add {DATABASE_ADDRESS}/24 dev switch\n")
    run(*"openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=check "
         "-addext subjectAltName=IP:127.0.0.1,DNS:postgresql.troupe.svc -keyout server.key -out server.pem".split())
    database = Database(pathlib.Path("database").resolve())
    for source, target in ("server.key", "server.key"), ("server.pem", "server.crt"):
        shutil.chown(shutil.copy(source, database.folder / target), "nobody")
    database.query("CREATE DATABASE troupe")
    database.query("ALTER SYSTEM SET ssl = on")
    database.control(database.folder, "reload")
    return database


def issue_certificates(folder):
    run("local/bin/troupe", "cluster", "certs", *NAMES, "--also", SERVICE_NAME, "--also", "localhost", "--to", folder)
    kubectl("delete", "secret", "troupe-certificates", "--ignore-not-found")
    kubectl("create", "secret", "generic", "troupe-certificates", f"--from-file={folder}")


def deploy(plane):
    issue_certificates("certificates")
    plane.create("namespaces/troupe/secrets", "troupe", {}, stringData={
        "token": TOKEN, "database-password": "unused", "database-ca.pem": pathlib.Path("server.pem").read_text()})
    kubectl("apply", "--validate=strict", "--warnings-as-errors", "-f", MANIFEST)
    plane.request("/api/v1/namespaces/troupe/configmaps/troupe", "PATCH", {"data": {
        "troupe.yaml": plane.read("configmaps", "troupe")["data"]["troupe.yaml"] + SERVING,
        "model.py": pathlib.Path(__file__).with_name("model.py").read_text()}})


def call(container, request, token=TOKEN):
    tls = ssl.create_default_context(cafile="certificates/ca.pem")
    tls.check_hostname = False  # No certificate lists the address of a pod.
    connection = http.client.HTTPSConnection(container.host.address, 8080, timeout=150, context=tls)
    with contextlib.closing(connection):
        return post(connection, token, request)


def commands_in_a_pod_find_the_token_and_the_store(pods):
    pod = pods.containers["troupe-0"]
    pod.execute("curl", "-fsS", "https://localhost:8080/health/live")
    members = json.loads(pod.execute("troupe", "cluster", "status", "--format", "json"))["members"]
    assert [member["state"] for member in members] == ["up"] * len(NAMES), members
    pod.execute("troupe", "store", "check")
    assert "store.sqlite" not in pod.execute("ls", "/var/lib/troupe").split()
    token = pod.execute("troupe", "token", "viewer", "anna").strip()
    assert call(pod, {"number": 1}, token)[0] == 401
    pod.execute("sh", "-c", "kill -HUP 1")
    eventually(lambda: call(pod, {"number": 1}, token)[0] == 200, "the token counts", 30)


def a_rolling_restart_fails_no_call(pods):
    with under_load(TOKEN) as outcomes:
        kubectl("rollout", "restart", "statefulset/troupe")
        kubectl("rollout", "status", "statefulset/troupe", "--timeout=8m")
    for route, counts in outcomes.items():
        print(f"  {route}: {dict(counts)}")
    assert pods.exit_codes == [0] * len(NAMES), pods.exit_codes
    assert all(set(counts) == {"ok"} and counts["ok"] > 100 for counts in outcomes.values())


def callers_get_no_text_of_an_exception(pods):
    status, body = call(pods.containers["troupe-0"], "raise")
    assert status >= 400 and "confidential" not in body, body
    eventually(lambda: "confidential" in pods.containers["troupe-0"].log.read_text(), "the log has the text", 10)


def a_crashed_worker_leaves_no_zombie(pods):
    pod = pods.containers["troupe-0"]
    assert call(pod, "crash")[0] == 422
    eventually(lambda: not {"sleep", "true"} & set(pod.execute("ps", "-eo", "comm").split()), "the orphans are gone", 30)


def a_leak_replaces_a_worker_but_the_page_cache_does_not(pods):
    pod = pods.containers["troupe-1"]
    if not pod.cgroup:
        return "SKIPPED, since this machine allows no cgroup"
    assert call(pod, "read")[0] == 200
    for _ in range(3):
        assert call(pod, "leak")[0] == 422
        assert call(pod, {"number": 1})[0] == 200
    assert pod.kills_by_kernel() == 0
    ends = [line for line in pod.log.read_text().splitlines() if "worker_process_ended" in line]
    assert len(ends) == 3, ends


def an_update_with_another_ca_stops_at_its_first_pod(pods):
    before = dict(pods.containers)
    issue_certificates("other-certificates")
    kubectl("rollout", "restart", "statefulset/troupe")
    eventually(lambda: pods.containers != before and pods.containers[NAMES[-1]].passes("livenessProbe"), "a new pod lives")
    for _ in range(3 * pods.plane.stateful_set()["spec"]["minReadySeconds"]):
        assert not pods.containers[NAMES[-1]].passes("readinessProbe")
        time.sleep(1)
    assert set(pods.plane.endpoints("troupe")) == {before[name].host.address for name in NAMES[:-1]}


def sigabrt_ends_the_container(pods):
    pod = pods.containers["troupe-0"]
    os.kill(pod.pid, signal.SIGABRT)
    assert pod.process.wait(20) == 128 + signal.SIGABRT


def seven_pods_are_placed_and_outlast_another_apply(pods):
    pods.close()
    pathlib.Path("sized.yaml").write_text(MANIFEST.read_text().replace("  serviceName:", "  replicas: 7\n  serviceName:"))
    kubectl("apply", "-f", "sized.yaml")
    eventually(lambda: sum("nodeName" in pod["spec"] for pod in pods.plane.request(PODS)["items"]) == 7, "all are placed")
    kubectl("apply", "set-last-applied", "-f", MANIFEST)
    kubectl("apply", "-f", MANIFEST)
    assert pods.plane.stateful_set()["spec"]["replicas"] == 7


TRIALS = (commands_in_a_pod_find_the_token_and_the_store, a_rolling_restart_fails_no_call,
          callers_get_no_text_of_an_exception, a_crashed_worker_leaves_no_zombie,
          a_leak_replaces_a_worker_but_the_page_cache_does_not, an_update_with_another_ca_stops_at_its_first_pod,
          sigabrt_ends_the_container, seven_pods_are_placed_and_outlast_another_apply)


def passes(trial, pods):
    try:
        print(f"{trial.__name__}: {trial(pods) or 'ok'}", flush=True)
        return True
    except Exception:
        print(f"{trial.__name__}: FAILED\n{traceback.format_exc()}", flush=True)
        return False


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--troupe", type=os.path.abspath, required=True, help="the program")
    parser.add_argument("--tools", type=os.path.abspath, required=True, help="the folder with Kubernetes, etcd and Traefik")
    parser.add_argument("--config", type=os.path.abspath, default=SOURCE / "config", help="the shipped configuration")
    arguments = parser.parse_args()
    enter_own_namespaces()
    folder = tempfile.mkdtemp(prefix="troupe-kubernetes-", dir="/var/tmp")  # /tmp may be memory.
    print(f"The logs are in {folder}, and stay after a failure.", flush=True)
    os.umask(0o022)
    os.chmod(folder, 0o755)
    os.chdir(folder)
    os.environ.clear()
    os.environ.update(HOME=folder, PATH=f"{arguments.tools}:/usr/sbin:/usr/bin")
    make_image(arguments.troupe, arguments.config)
    with servers, contextlib.ExitStack() as cleanup:
        cleanup.callback(prepare_network().stop)
        plane = ControlPlane()
        deploy(plane)
        pods = cleanup.enter_context(contextlib.closing(Pods(plane)))
        eventually(lambda: plane.stateful_set()["status"].get("availableReplicas") == 5, "five pods are available")
        if not all([passes(trial, pods) for trial in TRIALS]):
            sys.exit(1)
    shutil.rmtree(folder)


if __name__ == "__main__":
    main()
