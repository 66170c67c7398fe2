"""Assesses drawn device protocols, whose protections are known. TROUPE_DEVICES and TROUPE_SEED choose them."""
import binascii
import collections
import hmac
import json
import os
import random

from harness import Case, found, pcap

SEALS = {
    "none": lambda data: b"",
    "sum": lambda data: bytes([sum(data) % 256]),
    "crc16": lambda data: binascii.crc_hqx(data, 0xFFFF).to_bytes(2, "big"),
    "crc32": lambda data: binascii.crc32(data).to_bytes(4, "little"),
    "hmac": lambda data: hmac.digest(b"key", data, "sha256")[:8],
}
WORDS = "heater pump door light status report alarm normal open closed standby running".split()


class Device:
    def __init__(self, rng):
        self.rng = rng
        self.seal, self.order = rng.choice(list(SEALS)), rng.choice(["big", "little"])
        self.content = rng.choice(["readings", "readings", "masked text", "masked readings", "encrypted"])
        self.sessions, self.counts = rng.choice(["none", "counted", "random"]), rng.random() < 0.5
        self.mark, self.key = rng.randbytes(2), bytes(rng.sample(range(1, 256), rng.randint(3, 8)))
        self.values = [rng.randrange(100, 5000) for _ in range(rng.randint(2, 5))]
        self.session = rng.randrange(1, 2**31)

    def body(self):
        if self.content == "encrypted":
            return self.rng.randbytes(48)
        data = b"".join((value + self.rng.randint(-9, 9)).to_bytes(2, self.order) for value in self.values)
        if self.content == "readings":
            return data
        text = json.dumps({word: self.rng.choice(WORDS) for word in self.rng.sample(WORDS, 4)}).encode()
        data = text if self.content == "masked text" else data + bytes(40)
        return bytes(byte ^ self.key[index % len(self.key)] for index, byte in enumerate(data))

    def flow(self):
        self.session = self.session + self.rng.randint(1, 3) if self.sessions == "counted" else self.rng.randrange(2**32)
        for index in range(2 * self.rng.randint(6, 12)):
            body = self.body()
            data = self.mark + bytes([1 + index % 2, len(body)] + [index // 2] * self.counts)
            if self.sessions != "none":
                data += (self.session if index else 0).to_bytes(4, self.order)
            yield index % 2, data + body + SEALS[self.seal](data + body)

    def weaknesses(self):
        truth = {"predictable_session": self.sessions == "counted"}
        if self.content != "encrypted":  # which stands for a nonce, ciphertext and a tag
            truth |= {
                "no_encryption": True,
                "xor_mask": "masked" in self.content,
                "no_integrity": self.seal == "none",
                "unkeyed_checksum": self.seal not in ("none", "hmac"),
                "replay": not self.counts,
            }
        return {check for check, is_weak in truth.items() if is_weak}


class DrawnDevices(Case):
    def test_no_point_is_false_and_what_is_missed_is_not_assessed(self):
        seed = int(os.environ.get("TROUPE_SEED", "1"))
        rng = random.Random(seed)
        devices = {f"{index}.pcap": Device(rng) for index in range(int(os.environ.get("TROUPE_DEVICES", "30")))}
        for name, device in devices.items():
            self.write(name, pcap([(9100, list(device.flow())) for _ in range(6)], tcp=False))
        tally = collections.defaultdict(collections.Counter)
        for group in self.assess(*devices):
            truth = devices[group["input"]].weaknesses()
            for check in truth | found(group):
                tally[group["assessment"]["checks"][check]["status"] if check in truth else "false"][check] += 1
        print(f"seed {seed}: {json.dumps(tally, sort_keys=True)}")
        self.assertEqual(tally["false"] + tally["not seen"], {})
        self.assertEqual(len(tally["found"]), 6)
        self.assertGreater(tally["found"].total(), 4 * tally["not assessed"].total())
