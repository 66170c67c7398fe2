#!/usr/bin/env python3
"""Writes incidents/office.pcap: six minutes of an invented office, the same each time. All addresses are for documentation.

Four desks read the intranet. The inventory host scans the file server, an outsider guesses its FTP password,
and one desk sends data out in DNS names.
"""
import base64
import ipaddress
import pathlib
import random
import struct

START = 1_767_603_600  # 2026-01-05 09:00:00 UTC
RESOLVER, SERVER, INVENTORY, OUTSIDER = "192.0.2.1", "192.0.2.10", "192.0.2.50", "203.0.113.66"
DESKS = [f"192.0.2.{host}" for host in range(21, 25)]
FIN, SYN, RST, PUSH, ACK = 1, 2, 4, 8, 16
TCP, UDP = 6, 17

rng = random.Random(57)
packets = []


def checksum(data):
    data += b"\0" * (len(data) % 2)
    return 0xFFFF - sum(struct.unpack(f"!{len(data) // 2}H", data)) % 0xFFFF


def send(time, source, target, protocol, segment):
    addresses = ipaddress.ip_address(source).packed + ipaddress.ip_address(target).packed
    offset = 16 if protocol == TCP else 6
    total = checksum(addresses + struct.pack("!HH", protocol, len(segment)) + segment)
    segment = segment[:offset] + struct.pack("!H", total) + segment[offset + 2:]
    header = struct.pack("!BBHHHBB", 0x45, 0, 20 + len(segment), len(packets), 0x4000, 64, protocol)
    ethernet = b"\2\0" + addresses[4:] + b"\2\0" + addresses[:4] + b"\x08\0"
    packets.append((time, ethernet + header + struct.pack("!H", checksum(header + addresses)) + addresses + segment))


class Connection:
    """Side 0 is the client, and side 1 the server."""

    def __init__(self, time, client, port):
        self.time, self.hosts, self.ports = time, (client, SERVER), (rng.randrange(32768, 61000), port)
        self.sequence = [rng.getrandbits(31), rng.getrandbits(31)]
        self.segment(0, SYN)

    def segment(self, side, flags, payload=b""):
        peer = 1 - side
        header = struct.pack("!HHIIBBHHH", self.ports[side], self.ports[peer], self.sequence[side],
                             self.sequence[peer] if flags & ACK else 0, 0x50, flags, 64240, 0, 0)
        self.time += rng.uniform(0.001, 0.004)
        send(self.time, self.hosts[side], self.hosts[peer], TCP, header + payload)
        self.sequence[side] += len(payload) + bool(flags & (SYN | FIN))

    def talk(self, side, *texts):
        """The sides take turns, beginning with `side`. Then the client closes."""
        self.segment(1, SYN | ACK)
        self.segment(0, ACK)
        for turn, text in enumerate(texts, side):
            self.segment(turn % 2, PUSH | ACK, text.encode())
        self.segment(0, FIN | ACK)
        self.segment(1, FIN | ACK)
        self.segment(0, ACK)


def look_up(time, client, name, address):
    port, identifier = rng.randrange(32768, 61000), rng.getrandbits(16)
    question = b"".join(bytes([len(label)]) + label.encode() for label in name.split(".")) + b"\0\0\1\0\1"
    query = struct.pack("!6H", identifier, 0x0100, 1, 0, 0, 0) + question
    record = struct.pack("!HHHIH", 0xC00C, 1, 1, 60, 4) + ipaddress.ip_address(address).packed
    response = struct.pack("!6H", identifier, 0x8180, 1, 1, 0, 0) + question + record
    send(time, client, RESOLVER, UDP, struct.pack("!4H", port, 53, 8 + len(query), 0) + query)
    send(time + 0.002, RESOLVER, client, UDP, struct.pack("!4H", 53, port, 8 + len(response), 0) + response)


def read_intranet(time, desk):
    page = rng.choice(["news", "menu", "rooms", "phones"])
    body = f"<h1>{page}</h1>"
    look_up(time, desk, "intranet.example.com", SERVER)
    Connection(time + 0.01, desk, 80).talk(
        0, f"GET /{page} HTTP/1.1\r\nHost: intranet.example.com\r\n\r\n",
        f"HTTP/1.1 200 OK\r\nContent-Type: text/html\r\nContent-Length: {len(body)}\r\n\r\n{body}")


def log_in(time, client, user, password, verdict):
    Connection(time, client, 21).talk(1, "220 FTP server ready\r\n", f"USER {user}\r\n", "331 Password required\r\n",
                                      f"PASS {password}\r\n", verdict + "\r\n", "QUIT\r\n", "221 Goodbye\r\n")


for visit in range(12):
    read_intranet(visit * 30 + rng.uniform(0, 25), rng.choice(DESKS))
log_in(20, DESKS[0], "alice", "invented-secret", "230 Login successful")
for index, closed_port in enumerate(range(100, 140)):
    Connection(45 + index * 0.8, INVENTORY, closed_port).segment(1, RST | ACK)
for attempt in range(16):
    log_in(110 + attempt * 5 + rng.random(), OUTSIDER, "admin", f"winter{2010 + attempt}", "530 Login incorrect")
for chunk in range(60):
    label = base64.b32encode(rng.randbytes(35)).decode().lower()
    look_up(210 + chunk * 2 + rng.random(), DESKS[2], f"{label}.{chunk}.up.example.net", "198.51.100.7")

with open(pathlib.Path(__file__).parent / "incidents/office.pcap", "wb") as out:
    out.write(struct.pack("<IHHiIII", 0xA1B2C3D4, 2, 4, 0, 0, 65535, 1))
    for seconds, frame in sorted(packets):
        out.write(struct.pack("<IIII", START + int(seconds), int(seconds % 1 * 1e6), len(frame), len(frame)) + frame)
