"""Prepares the programs of each system, and the certificates for TLS."""
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import NamedTuple

from shared import JDK_VERSION, PEKKO_VERSION, output_of, prepare_java

SOURCES = Path(__file__).resolve().parent
NAMES = {"troupe": "Troupe", "caf": "CAF", "erlang": "Erlang/OTP", "pekko": "Pekko"}
# The large buffer speeds up large messages over TLS, and delay_send lets small ones share a write.
ERLANG_SOCKET = "[{nodelay,true},{buffer,262144},{delay_send,true}]"


class Endpoint(NamedTuple):
    role: str
    listen_port: int
    advertised_port: int  # differs from `listen_port` behind a relay
    server_port: int
    certificates: Path | None

    def arguments(self) -> list[str]:
        return [str(word) for word in self if word is not None]


class System(NamedTuple):
    settings: str
    command: Callable[[Endpoint], list[str]]
    warm_up_seconds: float = 0  # for a compiler at run time


def make_certificates(folder: Path) -> None:
    """Writes a CA, and one certificate for both ends in the forms that the systems read."""
    new_key = ("openssl", "req", "-x509", "-days", "1", "-nodes", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256")
    output_of(*new_key, "-subj", "/CN=authority", "-keyout", folder / "ca.key", "-out", folder / "ca.pem")
    output_of(*new_key, "-subj", "/CN=node", "-keyout", folder / "node.key", "-out", folder / "node.pem",
              "-CA", folder / "ca.pem", "-CAkey", folder / "ca.key", "-addext", "basicConstraints=CA:FALSE",
              "-addext", "extendedKeyUsage=serverAuth,clientAuth",
              "-addext", "subjectAltName=DNS:server,DNS:client,DNS:127.0.0.1,IP:127.0.0.1")
    output_of("openssl", "pkcs12", "-export", "-in", folder / "node.pem", "-inkey", folder / "node.key",
              "-passout", "pass:benchmark", "-out", folder / "node.p12")
    common = (f'{{certfile, "{folder}/node.pem"}}, {{keyfile, "{folder}/node.key"}}, {{cacertfile, "{folder}/ca.pem"}}, '
              "{verify, verify_peer}")
    (folder / "erlang.conf").write_text(
        f"[{{server, [{common}, {{fail_if_no_peer_cert, true}}]}}, {{client, [{common}]}}].\n")


def erlang_command(folder: Path, endpoint: Endpoint) -> list[str]:
    """Only the server listens, and no epmd runs. The cookie is a new one, in the temporary home folder."""
    is_server = endpoint.role == "server"
    tls = ["-proto_dist", "inet_tls", "-ssl_dist_optfile", f"{endpoint.certificates}/erlang.conf"]
    return ["erl", "+S", "1:1", "+sbwt", "none", "+sbwtdcpu", "none", "+sbwtdio", "none", "+zdbbl", "32768", "-noshell",
            "-name", f"{endpoint.role}@127.0.0.1", "-start_epmd", "false", "-dist_listen", str(is_server).lower(),
            "-erl_epmd_port", str(endpoint.listen_port if is_server else endpoint.server_port),
            "-kernel", "inet_dist_use_interface", "{127,0,0,1}",
            "inet_dist_listen_options", ERLANG_SOCKET, "inet_dist_connect_options", ERLANG_SOCKET,
            *(tls if endpoint.certificates else []), "-pa", str(folder), "-run", "remote", "main", endpoint.role]


def prepare_erlang(folder: Path) -> System:
    output_of("erlc", "-Werror", "-o", folder, SOURCES / "remote.erl")
    release = output_of("erl", "-noinput", "-eval", "io:put_chars(erlang:system_info(otp_release)), halt().")
    return System(f"release {release}; one scheduler, no busy waiting, a distribution buffer of 32 MiB, "
                  "and sockets with `delay_send` and a buffer of 256 KiB", partial(erlang_command, folder))


def prepare_pekko(folder: Path) -> System:
    java = [*prepare_java(SOURCES), "-Dslf4j.internal.verbosity=ERROR", "--sun-misc-unsafe-memory-access=allow",
            "--add-opens=java.base/java.nio=ALL-UNNAMED", "--add-opens=java.base/jdk.internal.misc=ALL-UNNAMED", "Remote"]
    output_of(Path(java[0]).with_name("keytool"), "-importcert", "-noprompt", "-file", folder / "ca.pem",
              "-keystore", folder / "ca.p12", "-storepass", "benchmark")
    return System(f"{PEKKO_VERSION} on OpenJDK {JDK_VERSION}; Artery TCP with one lane and a stream for large messages, "
                  "one thread for actors, 1 GB with the parallel collector",
                  lambda endpoint: [*java, *endpoint.arguments()], warm_up_seconds=20)


def prepare(system: str, programs: Path, folder: Path) -> System:
    """Raises SystemExit with the reason if this machine cannot have the system."""
    if system == "erlang":
        return prepare_erlang(folder)
    if system == "pekko":
        return prepare_pekko(folder)
    program = programs / f"remote-{system}"
    if not program.is_file():
        raise SystemExit(f"{program} is missing; see --programs")
    settings = ("one scheduler thread, a heartbeat of 1 s, and otherwise the defaults" if system == "troupe" else
                "0.17 over BASP; one scheduler thread with work sharing, and no workers for decoding")
    return System(settings, lambda endpoint: [str(program), *endpoint.arguments()])
