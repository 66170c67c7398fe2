"""Flow records and packets for the tests of this folder. None of the packets is ever sent."""

import json
import socket
import struct

START = 1_700_000_000
SYN, RST, ACK = 2, 4, 16


def connection(second, source, target, port, state='SF'):
    """A line of Zeek's conn.log."""
    packets, payload = (6, 500) if state == 'SF' else (1, 0)
    counts = {f'{side}_{name}': value for side in ('orig', 'resp')
              for name, value in (('pkts', packets), ('bytes', payload), ('ip_bytes', payload + 40 * packets))}
    return json.dumps({'ts': START + second, 'id.orig_h': source, 'id.orig_p': 40000, 'id.resp_h': target, 'id.resp_p': port,
                       'proto': 'tcp', 'duration': 0.01, 'conn_state': state, **counts}).encode()


def scan(second, source, ports=range(1, 41)):
    """Each scanner has a target of its own."""
    return [connection(second + index / 100, source, source.replace('10.1.', '10.2.'), port, 'REJ')
            for index, port in enumerate(ports)]


def segment(source, target, ports, flags):
    tcp = struct.pack('>HHIIBBHI', *ports, 1, 1, 0x50, flags, 1000, 0)
    if ':' in source:
        addresses = socket.inet_pton(socket.AF_INET6, source) + socket.inet_pton(socket.AF_INET6, target)
        return bytes(12) + struct.pack('>HIHBB', 0x86dd, 6 << 28, 20, 6, 64) + addresses + tcp
    addresses = socket.inet_aton(source) + socket.inet_aton(target)
    return bytes(12) + struct.pack('>HHHIBBH', 0x800, 0x4500, 40, 0, 64, 6, 0) + addresses + tcp


def scan_capture(source, target):
    """A pcap of 60 ports in a minute. Two of three are closed, and the others silent."""
    capture = struct.pack('<IHH4I', 0xa1b2c3d4, 2, 4, 0, 0, 65535, 1)
    for port in range(1, 61):
        frames = [segment(source, target, (40000, port), SYN), segment(target, source, (port, 40000), RST | ACK)]
        for index, frame in enumerate(frames if port % 3 else frames[:1]):
            capture += struct.pack('<4I', START + port, 2000 * index, len(frame), len(frame)) + frame
    return capture
