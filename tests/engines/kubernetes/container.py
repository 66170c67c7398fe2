"""Runs the container of a pod in namespaces of its own, as the Dockerfile and the pod's specification describe it."""
import base64
import contextlib
import os
import pathlib
import re
import shutil
import signal
import ssl
import subprocess
import tempfile
import urllib.request

from control_plane import eventually
from testbed import Host, run

SOURCE = pathlib.Path(__file__).resolve().parents[3]


def of_image(instruction):
    return " ".join(re.findall(rf"^{instruction} (.*)", (SOURCE / "Dockerfile").read_text(), re.MULTILINE))


def make_image(troupe, config):
    """The folders that all containers share."""
    shutil.copytree(config, "local/share/troupe/config")
    os.mkdir("local/bin")
    shutil.copy(troupe, "local/bin/troupe")
    shutil.copytree("/etc/alternatives", "etc/alternatives", symlinks=True)
    shutil.copy("/etc/ld.so.cache", "etc")
    for name, text in {"nsswitch.conf": "hosts: files\n", "host.conf": "multi on\n", "passwd": ""}.items():
        pathlib.Path("etc", name).write_text(text)


def make_cgroup(limit):
    """Returns a new group below that of this process, or None if the machine does not allow one with a limit."""
    paths = dict(line.split(":", 2)[1:] for line in pathlib.Path("/proc/self/cgroup").read_text().splitlines())
    parent = "/sys/fs/cgroup" + ("/memory" + paths["memory"] if "memory" in paths else paths[""])
    with contextlib.suppress(OSError):
        group = pathlib.Path(tempfile.mkdtemp(prefix="troupe-check-", dir=parent))
        group.chmod(0o755)
        limits = {"memory.max": limit, "memory.swap.max": "0", "memory.oom.group": "1",
                  "memory.limit_in_bytes": limit, "memory.memsw.limit_in_bytes": limit}
        if [(group / name).write_text(value) for name, value in limits.items() if (group / name).exists()]:
            return group
        group.rmdir()
    return None


def make_volume(plane, pod, volume):
    """Returns the folder, with the modes and links that a kubelet leaves, and the option of its mount."""
    claim = volume.get("persistentVolumeClaim")
    folder = pathlib.Path("volumes", claim["claimName"] if claim else f"{pod['metadata']['uid']}-{volume['name']}")
    folder.mkdir(parents=True, exist_ok=True)
    os.chown(folder, 0, pod["spec"]["securityContext"]["fsGroup"])
    folder.chmod(0o2775 if claim else 0o2777)
    if claim or "emptyDir" in volume:
        return folder, "rw"
    is_secret = "secret" in volume
    source = ("secrets", volume["secret"]["secretName"]) if is_secret else ("configmaps", volume["configMap"]["name"])
    (folder / "..first").mkdir()
    (folder / "..data").symlink_to("..first")
    for name, text in plane.read(*source)["data"].items():
        (folder / "..data" / name).write_bytes(base64.b64decode(text) if is_secret else text.encode())
        (folder / name).symlink_to(f"..data/{name}")
    return folder, "ro"


class Container:
    def __init__(self, plane, pod, number):
        self.name = pod["metadata"]["name"]
        [self.spec] = pod["spec"]["containers"]
        self.host = Host(number)
        self.log = pathlib.Path(f"pod-{number}-{self.name}.log")
        variables = {entry["name"]: entry.get("value", self.name) for entry in self.spec["env"]}
        user, group = of_image("USER").split(":")
        self.as_user = ["setpriv", f"--reuid={user}", f"--regid={group}", "--clear-groups", "--no-new-privs",
                        "--bounding-set=-all", "env", "-i", "PATH=/usr/local/bin:/usr/bin", *of_image("ENV").split(),
                        *map("=".join, variables.items())]
        command = [re.sub(r"\$\((\w+)\)", lambda found: variables[found[1]], word)
                   for word in self.spec["command"] + self.spec["args"]]
        volumes = {volume["name"]: make_volume(plane, pod, volume) for volume in pod["spec"]["volumes"]}
        mounts = {"/usr": ("/usr", "ro"), "/usr/local": ("local", "ro"), "/etc": ("etc", "ro"), "/dev": ("/dev", "ro"),
                  **{mount["mountPath"]: volumes[mount["name"]] for mount in self.spec["volumeMounts"]}}
        script = ["mount --mkdir -t tmpfs -o mode=755 root root", "mount --mkdir -t proc proc root/proc",
                  "for name in bin lib lib64; do ln -s usr/$name root; done"]
        self.cgroup = make_cgroup(self.spec["resources"]["limits"]["memory"].removesuffix("i"))
        if self.cgroup:
            script.append(f"echo 0 >'{self.cgroup}/cgroup.procs'")
            mounts["/sys/fs/cgroup"] = self.cgroup, "ro"
        script += [f"mount --mkdir -o bind,{mode} '{folder}' root{path}" for path, (folder, mode) in mounts.items()]
        script += ["mount -t tmpfs shm root/dev/shm", 'mount -o remount,ro "$PWD/root"', 'exec chroot root "$@"']
        with self.log.open("w") as log:
            self.process = subprocess.Popen([*self.host.enter, "unshare", "--mount", "--pid", "--fork", "sh", "-ec",
                                             "\n".join(script), "sh", *self.as_user, *command], stdout=log, stderr=log)
        self.pid = int(eventually(lambda: subprocess.getoutput(f"pgrep -P {self.process.pid}"), "the container starts"))

    def execute(self, *command):
        """Stands for `kubectl exec`."""
        return run("nsenter", "--target", self.pid, "--net", "--mount", "--pid", "--root", "--wd", *self.as_user, *command)

    def passes(self, probe):
        target = self.spec[probe]["httpGet"]
        [port] = [port["containerPort"] for port in self.spec["ports"] if port["name"] == target["port"]]
        url = f"{target['scheme'].lower()}://{self.host.address}:{port}{target['path']}"
        unverified = ssl.create_default_context()  # as a kubelet's probes are
        unverified.check_hostname, unverified.verify_mode = False, ssl.CERT_NONE
        try:
            with urllib.request.urlopen(url, timeout=5, context=unverified):
                return True
        except OSError:
            return False

    def kills_by_kernel(self):
        events = "".join(file.read_text() for name in ("memory.events", "memory.oom_control")
                         for file in self.cgroup.glob(name))
        return int(re.search(r"oom_kill (\d+)", events)[1])

    def remove(self):
        with contextlib.suppress(ProcessLookupError):
            os.kill(self.pid, signal.SIGKILL)
        self.host.holder.kill()
        if self.cgroup:
            eventually(lambda: not self.cgroup.exists() or self.cgroup.rmdir(), "the cgroup is removed")
