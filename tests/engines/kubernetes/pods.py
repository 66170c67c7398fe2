"""Stands in for kubelets, DNS and kube-proxy: runs the pods that have a host, and publishes their endpoints."""
import concurrent.futures
import json
import os
import pathlib
import signal
import threading
import time

from container import Container
from control_plane import PODS
from testbed import DATABASE_ADDRESS, run

SERVICE_ADDRESS, SERVICE_NAME = "10.77.0.250", "troupe.troupe.svc"


def replace_file(name, text):
    pathlib.Path("draft").write_text(text)
    os.replace("draft", name)


def publish(peers, ready):
    replace_file("etc/hosts", f"127.0.0.1 localhost\n{DATABASE_ADDRESS} postgresql.troupe.svc\n" + "".join(
        f"{address} {name}.troupe-peers.troupe.svc troupe-peers.troupe.svc\n" for address, name in peers.items()))
    # Without a default certificate, Traefik generates one before it applies each change.
    tls = {"stores": {"default": {"defaultCertificate": {"certFile": "server.pem", "keyFile": "server.key"}}}}
    replace_file("traefik/routes.yaml", json.dumps({"tls": tls, "http": {
        "routers": {"all": {"rule": "PathPrefix(`/`)", "service": "pods"}},
        "serversTransports": {"pods": {"serverName": SERVICE_NAME, "rootCAs": ["certificates/ca.pem"]}},
        "services": {"pods": {"loadBalancer": {
            "serversTransport": "pods", "servers": [{"url": f"https://{address}:8080"} for address in ready]}}}}}))
    targets = ", ".join(f"{index}: {address}" for index, address in enumerate(ready))
    action = f"dnat to numgen inc mod {len(ready)} map {{ {targets} }}" if ready else "drop"
    run("nft", "flush chain ip service output; "
        f"add rule ip service output ip daddr {SERVICE_ADDRESS} {action}")


class Pods:
    def __init__(self, plane):
        self.plane = plane
        self.containers = {}  # the latest of each name
        self.exit_codes = []  # of deleted pods
        self.closed = threading.Event()
        os.mkdir("traefik")
        run("nft", "add table ip service; add chain ip service output { type nat hook output priority -100; }")
        self.threads = concurrent.futures.ThreadPoolExecutor(16)
        self.tasks = {}
        self.watcher = self.threads.submit(self.watch)

    def watch(self):
        published = None
        while not self.closed.wait(0.5):
            endpoints = self.plane.endpoints("troupe-peers"), self.plane.endpoints("troupe")
            if endpoints != published:
                publish(*(published := endpoints))
            for pod in self.plane.request(PODS)["items"]:
                if "nodeName" in pod["spec"] and pod["metadata"]["uid"] not in self.tasks:
                    self.tasks[pod["metadata"]["uid"]] = self.threads.submit(self.run_pod, pod, len(self.tasks) + 1)

    def run_pod(self, pod, number):
        container = self.containers[pod["metadata"]["name"]] = Container(self.plane, pod, number)
        path, was_ready = f"{PODS}/{container.name}", None
        try:
            while "deletionTimestamp" not in self.plane.request(path)["metadata"]:
                if (is_ready := container.passes("readinessProbe")) != was_ready:
                    self.report(path, container.host.address, was_ready := is_ready)
                if self.closed.wait(0.5):
                    return
            end = time.monotonic() + pod["spec"]["terminationGracePeriodSeconds"]
            container.execute(*container.spec["lifecycle"]["preStop"]["exec"]["command"])
            os.kill(container.pid, signal.SIGTERM)
            self.exit_codes.append(container.process.wait(end - time.monotonic()))
        finally:
            container.remove()
        self.plane.request(f"{path}?gracePeriodSeconds=0", "DELETE")

    def report(self, path, address, is_ready):
        condition = {"type": "Ready", "status": str(is_ready), "lastTransitionTime": time.strftime("%FT%TZ", time.gmtime())}
        self.plane.request(f"{path}/status", "PATCH", {
            "status": {"phase": "Running", "podIP": address, "podIPs": [{"ip": address}], "conditions": [condition]}})

    def close(self):
        self.closed.set()
        self.threads.shutdown()
        for task in self.watcher, *self.tasks.values():
            task.result()
