"""Scores `troupe locate` and `troupe compare` on made-up devices.

locate    A person reads one measurement of one device 5 to 50 times, with a clock that is off by up to 60 s. The display
          shows the last value that was sent, times a factor, at times less 40, with noise of 5 % of its deviation. A device
          counts if that value was sent 10 times in one type, and the readings saw three values of it. The first answer must
          read these very numbers, in any type that has them, with the factor right within 5 %.
nothing   The same times, with random values from the same range, or with a random walk there.
compare   Two captures of 40 messages follow each other. One byte of the most frequent report differs between them, as a code
          or in one bit, while all else moves on as usual. The first answer must be that byte.
"""
import collections
import json
import pathlib
import random
import statistics
import struct
import subprocess
import tempfile

import scoring

options = scoring.read_options(__doc__, 30)

import field_protocols  # noqa: E402: read_options has set the path
from field_devices import Device  # noqa: E402


def ask(*arguments):
    done = subprocess.run([options.troupe, *arguments, "--format", "json"], capture_output=True, text=True)
    assert done.returncode in (0, 1), done.stderr
    return json.loads(done.stdout)


def save(path, messages):
    path.write_text("".join(json.dumps({key: m[key] for key in ("hex", "direction", "t", "flow")}) + "\n" for m in messages))
    return path


def converse(protocol, devices, count, rng):
    """Returns labelled messages. Each also has its device, and its fields and bytes before any encoding."""
    senders = []

    def message(*arguments):
        senders.append(devices.index(arguments[3]))
        return field_protocols.Protocol.message(protocol, *arguments)

    def remembering(out):
        out.plain = bytes(out.data), [dict(field) for field in out.fields]
        return escape(out)

    protocol.message = message
    escape, field_protocols.escape = field_protocols.escape, remembering
    written = protocol.converse(devices, count, rng)
    field_protocols.escape = escape
    return [{**record, "device": device, "plain": getattr(out, "plain", (bytes(out.data), out.fields))}
            for (out, record), device in zip(written, senders)]


def number_of(protocol, data, field):
    raw = data[field["offset"]:field["offset"] + field["length"]]
    if protocol.form == "csv":
        return float(raw)
    if protocol.form == "hex text":
        raw = bytes.fromhex(raw.decode())
    if field["type"] == "float":
        return struct.unpack(">f" if protocol.order == "big" else "<f", raw)[0]
    return int.from_bytes(raw, protocol.order, signed=field["type"] == "int")


def first_fields(message):
    """The measurements of a message by name. Of several records only the first counts."""
    return {field["name"]: field for field in reversed(message["plain"][1]) if field.get("wanted")}


def reads_the_field(answer, protocol, messages, name):
    """Whether the answer lies within the field in some type, and leaves out only bytes that are always zero."""
    by_position = collections.defaultdict(list)
    for m in messages:
        if field := first_fields(m).get(name):
            by_position[m["message_type"], field["offset"], field["length"]].append(m["plain"][0])
    begin, end = answer["offset"], answer["offset"] + answer["width"]
    zero = b"0" if protocol.form == "hex text" else b"\0"
    return any(offset <= begin and end <= offset + size and not any((data[offset:begin] + data[end:offset + size]).strip(zero) for data in payloads)
               for (_, offset, size), payloads in by_position.items())


def try_locate(protocol, rng, folder):
    """Returns whether the readings were found, and whether nothing was for noise and for a walk."""
    many = rng.choice([1, 1, 2, 3]) if protocol.parties != "none" and protocol.form != "csv" else 1
    messages = converse(protocol, [Device(rng, number + 1, protocol.begin) for number in range(many)], rng.randint(60, 400), rng)
    own = [m for m in messages if m["device"] == 0]
    series = collections.defaultdict(list)
    for m in own:
        for name, field in first_fields(m).items():
            series[m["message_type"], name].append((m["t"], number_of(protocol, m["plain"][0], field)))
    keys = sorted(key for key, values in series.items() if len(values) >= 10)
    if not keys:
        return None
    key = rng.choice(keys)
    times = sorted(rng.uniform(series[key][0][0], messages[-1]["t"]) for _ in range(rng.randint(5, 50)))
    sent = [max(entry for entry in series[key] if entry[0] <= time)[1] for time in times]
    if len(set(sent)) < 3:
        return None
    factor, bias = rng.choice([1, 1, 0.1, 0.1, 0.01, 0.001, 0.5, 1.852]), rng.choice([0, 0, 0, -40])
    shift, deviation = rng.uniform(-60, 60), statistics.stdev(sent)
    capture = save(folder / "capture.jsonl", messages)

    def locate(numbers):
        (folder / "readings.csv").write_text("".join(f"{time + shift:.0f},{factor * number + bias:.4f}\n" for time, number in zip(times, numbers)))
        return ask("locate", capture, "--values", folder / "readings.csv")["value"]

    found = locate([number + rng.gauss(0, 0.05 * deviation) for number in sent])
    is_right = bool(found) and reads_the_field(found[0], protocol, own, key[1]) and abs(found[0]["factor"] / factor - 1) < 0.05
    if not is_right:
        print(f"locate missed {protocol.name} ({protocol.form}): {key[1]} * {factor}, {len(times)} readings:", found and found[0]["hint"])
    walk = [rng.choice(sent)]
    while len(walk) < len(sent):
        walk.append(walk[-1] + rng.gauss(0, 2 * deviation / len(sent) ** 0.5))
    return is_right, not locate([rng.uniform(min(sent), max(sent)) for _ in sent]), not locate(walk)


def try_compare(protocol, rng, folder):
    body = protocol.topics[0].halves[protocol.talk == "asked"]
    base = rng.randrange(256)
    values = rng.choice([[0, 1], rng.sample(range(6), 2), [base, base ^ 1 << rng.randrange(8)]])
    body.insert(rng.randrange(len(body)), lambda out, device, now: out.number("lamp", "enum", values[0], 1))
    devices, captures, offsets = [Device(rng, 1, protocol.begin)], [], set()
    for state in ("on", "off"):
        messages = converse(protocol, devices, 40, rng)
        captures.append(save(folder / f"{state}.jsonl", messages))
        offsets |= {field["offset"] for m in messages for field in m["plain"][1] if field["name"] == "lamp"}
        values.reverse()
        protocol.begin += messages[-1]["t"] + 30
        protocol.first_sequence += 45
    found = ask("compare", *captures)["differences"]
    is_right = bool(found) and found[0]["offset"] in offsets and (found[0]["width"] == 1 or protocol.form != "binary")
    if not is_right:
        print(f"compare missed {protocol.name} ({protocol.form}): byte {offsets}:", [(d["offset"], d["values"], round(d["score"], 2)) for d in found[:3]])
    return is_right


with tempfile.TemporaryDirectory() as temporary:
    choices = field_protocols.Choices(options.seed, 2 * options.count, field_protocols.PROFILE)
    located, compared = [], []
    for index in range(2 * options.count):
        source = random.Random(f"{options.seed} {index}")
        if len(located) < options.count and (outcome := try_locate(field_protocols.Protocol(choices, source, index), source, pathlib.Path(temporary))):
            located.append(outcome)
        if len(compared) < options.count:
            compared.append(try_compare(field_protocols.Protocol(choices, source, index), source, pathlib.Path(temporary)))
    right, quiet_on_noise, quiet_on_walks = map(statistics.fmean, zip(*located))
    scoring.finish([(f"locate, right first of {len(located)}", right, 0.9, 1), ("locate, nothing for random values", quiet_on_noise, 0.95, 1),
                    ("locate, nothing for random walks", quiet_on_walks, 0.9, 1), (f"compare, right first of {len(compared)}", statistics.fmean(compared), 0.9, 1)])
