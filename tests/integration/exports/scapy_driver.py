"""Dissects messages with exported modules and the real Scapy. Each input line is a JSON object with a
module and messages. Each output line contains the leaves of these messages, [offset, size, value if it
is an integer], and whether the values of a message's fields build the same message again."""

import json
import sys

BUILT_IN = ("<case>", "exec")


def built(packet):
    """Builds the message from the values of its fields, not from the bytes that Scapy has kept."""
    text = b""
    for f in packet.fields_desc:
        if f.name not in packet.extents:
            continue
        value = packet.fields[f.name]
        if hasattr(value, "extents"):
            text += built(value)
        elif isinstance(value, list):
            text += b"".join(built(each) for each in value)
        else:
            text = f.addfield(packet, text, value)
    return text


def look(case):
    module = {"__name__": "exported"}
    exec(compile(case["module"], *BUILT_IN), module)
    for message in case["messages"]:
        raw = bytes.fromhex(message["hex"])
        packet = module["dissect"](raw, message["server_to_client"])
        parts = [
            [at, len(part), value if isinstance(value, int) else None]
            for at, part, value in module["leaves"](packet)
        ]
        rest = bytes(packet.payload)
        yield {"leaves": parts, "again": built(packet) + rest == module["unescaped"](raw), "problem": packet.problem,
               "checksum": packet.checksum_is_right()}


for line in sys.stdin:
    case = json.loads(line)
    try:
        answer = {"messages": list(look(case))}
    except Exception as problem:  # reported to the test, which then fails
        answer = {"error": repr(problem)}
    print(json.dumps(answer))
