"""trial.py PROGRAM_FOLDER: two programs of plain CAF and a cluster of two use each other, while nodes freeze and die.

Each runs in a network namespace of its own, with TLS. It needs root."""
import pathlib
import signal
import subprocess
import sys
import tempfile
import time

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "cluster"))
from testbed import Host, Testbed, enter_own_namespaces, run, wait_for  # noqa: E402

COUNTERS, DESK, NUMBERS = 7100, 7101, 7102  # as in member.cpp


class Program:
    def __init__(self, host, *command):
        self.host = host
        self.process = subprocess.Popen([*host.enter, *command], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        line = self.process.stdout.readline()
        assert line == "ready\n", line

    def execute(self, command):
        print(command, file=self.process.stdin, flush=True)
        return self.process.stdout.readline().strip()

    def expect(self, command, wanted):
        printed = self.execute(command)
        assert printed == wanted or (len(wanted) > 10 and wanted in printed), f"{command}: {printed}"
        print(f"ok   {command}: {printed}", flush=True)

    def await_response(self, command, wanted):
        wait_for(lambda: wanted in self.execute(command), f"{command}: {wanted}")
        print(f"ok   {command}: {wanted}", flush=True)

    def shows(self, path, part):
        time.sleep(0.1)
        return part in run(*self.host.enter, "curl", "-s", "--noproxy", "*", f"http://127.0.0.1:8080{path}")

    def await_metric(self, line):
        wait_for(lambda: self.shows("/metrics", line), line)

    def kill(self):
        self.process.kill()
        self.process.wait()


def issue(bed, name, folder_name="caf"):
    """The CAF nodes have another CA than the cluster."""
    folder = bed.folder / folder_name
    folder.mkdir(exist_ok=True)
    run(bed.programs / "troupe", "cluster", "certs", name, "--to", folder)
    return folder / f"{name}.pem", folder / f"{name}.key", folder / "ca.pem"


def start_member(bed, name, host, seeds, office):
    files = dict(zip(("caf.certificate_file", "caf.key_file", "caf.ca_file"), issue(bed, name), strict=True))
    settings = bed.settings_of(name, host, seeds) | files | {
        "http.enabled": "true", "http.port": 8080, "caf.address": host.address, "caf.timeout": "3s",
        "caf.connect.office": f"{office.address}:7200", "caf.certificate_names.office": "office",
        "caf.connect.groups": f"{office.address}:7201", "caf.certificate_names.groups": "office"}
    return Program(host, bed.programs / "caf_test_member", *(f"{key}={value}" for key, value in settings.items()))


def count_all_keys(till, handle, wanted):
    """A key is tried again only if it has not counted."""
    for key in "abcdefghijklmnop":
        wait_for(lambda key=key: till.execute(f"ask {handle} {key} :add 0") == str(wanted - 1), f"{key} responds")
        printed = till.execute(f"ask {handle} {key} :add 1")
        assert printed == str(wanted), f"{key} through {handle}: {printed}"
    print(f"ok   16 keys have counted to {wanted} through {handle}", flush=True)


def connect_again(till, index, host):
    """CAF keeps the handle of a port for a moment after its connection has ended."""
    wait_for(lambda: till.execute(f"connect_typed counters{index} {host.address} {COUNTERS}") == "connected"
             and till.execute(f"ask counters{index} a :add 0").isdigit(), f"member-{index} responds again")
    till.await_response(f"connect desk{index} {host.address} {DESK}", "connected")


def use_the_office(till, office, members, text):
    """Each member awaits it and hears its group, and the first one sends to it and watches it."""
    for index, member in enumerate(members):
        member.await_metric('troupe_caf_peer_up{peer="office"} 1')
        till.await_response(f"ask desk{index} 6", "42")
        wait_for(lambda desk=f"desk{index}": office.execute(f"publish news {text}")
                 and till.execute(f"ask {desk} :get") == text, "a member hears the group")
    till.expect(f"ask desk0 :put {text}", "0")
    office.await_response("ask own :get", text)
    till.expect("ask desk0 :subscribe", "0")


def use_the_members(till, members):
    for index, member in enumerate(members):
        till.expect(f"connect_typed counters{index} {member.host.address} {COUNTERS}", "connected")
        till.expect(f"connect desk{index} {member.host.address} {DESK}", "connected")
        count_all_keys(till, f"counters{index}", index + 1)
    wait_for(lambda: not any(member.shows("/metrics", "troupe_cluster_keys 0") for member in members), "all have keys")
    till.expect("ask desk0 unknown", "does not know the type 'numbers'")
    till.expect("ask desk0 :open", "opened")
    till.expect("ask returned :close", "0")
    till.expect("await_down returned", "down")
    till.expect(f"connect numbers {members[0].host.address} {NUMBERS}", "connected")
    till.expect("burst numbers 30000", "sent")
    till.expect("ask numbers 30000", "30001")
    for member in members:
        member.expect("numbers", "removed")
    till.expect("await_down numbers", "down")


def play(bed):
    office_host, till_host, *hosts = (Host(number) for number in (1, 2, 3, 4))
    peer = bed.programs / "caf_test_peer"
    office_files = issue(bed, "office")
    office, till = Program(office_host, peer, *office_files), Program(till_host, peer, *issue(bed, "till"))
    members = [start_member(bed, f"member-{index}", host, hosts, office_host) for index, host in enumerate(hosts)]
    for member in members:
        member.await_metric('troupe_cluster_members{state="up"} 2')
    use_the_members(till, members)
    use_the_office(till, office, members, "first")

    stranger = Program(Host(5), peer, *issue(bed, "stranger", "other")[:2], office_files[2])
    assert stranger.execute(f"connect desk {hosts[0].address} {DESK}") != "connected"
    till.expect("ask desk0 6", "42")
    assert not any("caf_disconnected" in log.read_text() for log in bed.folder.glob("member-*.log"))

    office.process.send_signal(signal.SIGSTOP)
    till.expect("ask desk0 6", "it has not responded for `caf.timeout`")
    till.await_response("ask desk0 :get", "office node_gone")
    wait_for(lambda: members[0].shows("/health", f"{office_host.address}:7200: "), "the health names the office")
    office.process.send_signal(signal.SIGCONT)
    use_the_office(till, office, members, "thawed")

    office.kill()
    till.await_response("ask desk0 :get", "office node_gone")
    till.await_response("ask desk1 6", "cannot connect: Connection refused")
    office = Program(office_host, peer, *office_files)
    use_the_office(till, office, members, "restarted")

    members[1].kill()
    till.expect("await_down counters1", "down")
    members[1] = start_member(bed, "member-1", hosts[1], hosts, office_host)
    # From the end of a TLS peer until its next handshake, a plain node drops each connection that it reads from.
    # So the new member comes first.
    for index, wanted in (1, 3), (0, 4):
        connect_again(till, index, hosts[index])
        count_all_keys(till, f"counters{index}", wanted)
    use_the_office(till, office, members, "last")
    for member in members:
        member.process.stdin.close()
        assert member.process.wait(120) == 0


def main():
    enter_own_namespaces()
    with tempfile.TemporaryDirectory() as name:
        folder = pathlib.Path(name)
        folder.chmod(0o711)
        bed = Testbed(folder, pathlib.Path(sys.argv[1]).resolve())
        try:
            play(bed)
        except (AssertionError, TimeoutError):
            for log in sorted(folder.glob("*.log")):
                print(*(line for line in log.read_text().splitlines() if "http_request" not in line), sep="\n")
            raise
        finally:
            bed.database.stop()


main()
