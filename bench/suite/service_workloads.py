"""The modules that work on the services of a user. suite_node.cpp has these services."""
import asyncio
import contextlib
import ctypes
import json
import threading
from collections.abc import Callable, Mapping
from typing import Any

from load import Check, Rejected
from measure import Call, Entry
from testbed import PATIENCE, Node, Testbed, borrow, read_message

WORK = "POST /v1/work"
BACKWARDS = "the text comes back reversed"


async def suite_node(bed: Testbed, workload: str, settings: Mapping[str, object]) -> Node:
    return await bed.node({"suite.workload": workload, "tracing.sampler": "none", **settings}, "troupe-suite-node")


def text_of(number: int) -> bytes:
    return b"request %056d" % number


def string_value(text: bytes) -> bytes:
    """Protobuf's StringValue, of up to 127 bytes."""
    return bytes([10, len(text)]) + text


def reversing(node: Node, keys: int = 2**63) -> Call:
    async def call(number: int, deadline: float) -> Check:
        response = await node.request(WORK, text_of(number % keys))
        return lambda: response == text_of(number % keys)[::-1]
    return call


async def through(workload: str, bed: Testbed) -> Call:
    return reversing(await suite_node(bed, workload, {}))


async def protobuf(bed: Testbed) -> Call:
    node = await suite_node(bed, "plain", {})

    async def call(number: int, deadline: float) -> Check:
        text = text_of(number)
        kind, request, expected = (("x-protobuf", string_value(text), string_value(text[::-1])) if number % 2
                                   else ("json", b'"%s"' % text, b'"%s"' % text[::-1]))
        response = await node.request("POST /v1/services/work", request, f"application/{kind}")
        return lambda: response == expected
    return call


async def cluster(bed: Testbed) -> Call:
    listens = {"cluster.listen": "127.0.0.1:0"}
    server = await suite_node(bed, "plain", {"node.name": "server", **listens})
    address = (await server.json("GET /v1/cluster"))["address"]
    caller = await suite_node(bed, "cluster", {"node.name": "caller", "cluster.join": address, **listens})
    await caller.wait_for(WORK, b"ba", b"ab")
    return reversing(caller)


async def http_client(bed: Testbed) -> Call:
    server = await suite_node(bed, "plain", {})
    return reversing(await suite_node(bed, "http_client", {"node.name": "caller",
                                                           "suite.server": f"http://127.0.0.1:{server.port}"}))


async def redis(bed: Testbed) -> Call:
    port = borrow("tests/support/free_port.py").free_port()
    await bed.start("Ready to accept", "redis-server", "--bind", "127.0.0.1", "--port", str(port), "--save", "")
    node = await suite_node(bed, "plain", {"cache.redis_port": port, "cache.redis_timeout": "10s",
                                           "services.work.cache.tier": "redis", "services.work.cache.time_to_live": "1h"})
    await node.wait_for("GET /metrics", rb"troupe_service_cache_connected\S* 1")
    call = reversing(node, keys=100)
    for number in range(200):
        await call(number, PATIENCE)
    await node.wait_for("GET /metrics", rb'source="redis"\S* [1-9]')
    return call


async def rollouts(bed: Testbed) -> Call:
    node = await suite_node(bed, "rollouts", {})
    await node.wait_for("POST /v1/rollouts/start?service=work&version=2.0&share=50&hold=true", b"")
    await node.wait_for(WORK, rb"\+", b"ab")
    marks: dict[int, bytes] = {}  # what the version of each key appends

    async def call(number: int, deadline: float) -> Check:
        text, key = text_of(number), number % 100
        response = await node.request(WORK, text, header=f"X-Routing-Key: {key}")
        return lambda: response == text[::-1] + marks.setdefault(key, response[len(text):])
    return call


async def tracing(bed: Testbed) -> Call:
    node = await suite_node(bed, "plain", {"tracing.sampler": "all"})

    async def call(number: int, deadline: float) -> Check:
        response = await node.request("POST /v1/services/work", string_value(text_of(number)), "application/x-protobuf",
                                      f"traceparent: 00-{number + 1:032x}-{1:016x}-01")
        if deadline == PATIENCE:  # Only the cases without load have so much time.
            await node.wait_for("GET /v1/traces", b"%032x" % (number + 1))
            await node.wait_for(f"GET /v1/traces/show?id={number + 1:032x}", rb"(?s)POST /v1/services/work.*attempt")
        return lambda: response == string_value(text_of(number)[::-1])
    return call


async def alerts(bed: Testbed) -> Call:
    waiting: dict[str, asyncio.Future[str]] = {}

    async def receive(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        # The node is killed at the end, perhaps amid a notification.
        with contextlib.closing(writer), contextlib.suppress(EOFError, ConnectionError, asyncio.CancelledError):
            for alert in json.loads((await read_message(reader))[1])["data"]["alerts"]:
                if (arrival := waiting.pop(alert["labels"].get("number"), None)) and not arrival.done():
                    arrival.set_result(alert["detail"])
            writer.write(b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")
    server = await asyncio.start_server(receive, "127.0.0.1", 0)
    bed.callback(server.close)
    (bed.folder / "key").write_text(bed.rng.randbytes(16).hex())
    settings = {"interval": "100ms", "group_wait": "0s", "group_interval": "0s", "rules.suite.event": "suite",
                "rules.suite.keep_firing": "0s", "channels.hook.type": "webhook", "channels.hook.secret_file": "key",
                "channels.hook.url": f"http://127.0.0.1:{server.sockets[0].getsockname()[1]}"}
    node = await suite_node(bed, "alerts", {f"alerts.{key}": value for key, value in settings.items()})

    async def call(number: int, deadline: float) -> Check:
        arrival = waiting[text_of(number).decode()] = asyncio.Future()
        await node.request(WORK, text_of(number))
        try:
            detail = await asyncio.wait_for(arrival, deadline)
        except TimeoutError:  # Above 50 alerts of a rule, the others are only counted.
            raise Rejected("no notification has named the event") from None
        return lambda: detail.encode() == text_of(number)[::-1]
    return call


def follow_responses(bed: Testbed, mock: Any, address: str, deliver: Callable[[Any], None]) -> None:
    loop, is_over = asyncio.get_running_loop(), threading.Event()

    def consume() -> None:
        client = mock.new_client(mock.CONSUMER, {"bootstrap.servers": address, "fetch.wait.max.ms": "2"})
        topic = mock.call("topic_new", client, "responses", None, returns=mock.Handle)
        mock.succeed("consume_start", topic, 0, ctypes.c_int64(0))
        while not is_over.is_set():
            if message := mock.call("consume", topic, 0, 50, returns=ctypes.POINTER(mock.Message)):
                loop.call_soon_threadsafe(deliver, mock.record_of(message))
                mock.call("message_destroy", message)
        mock.call("consume_stop", topic, 0)
        mock.call("topic_destroy", topic)
        mock.call("destroy", client)
    thread = threading.Thread(target=consume)
    thread.start()
    bed.callback(thread.join)
    bed.callback(is_over.set)


async def kafka(bed: Testbed) -> Call:
    mock = borrow("tests/runtime/kafka/mock_cluster.py")
    brokers = bed.enter_context(mock.MockCluster({"requests": 1, "responses": 1}, brokers=1))
    # The mock holds an empty fetch for its whole time, even if a record comes.
    await suite_node(bed, "kafka", {**brokers.settings(), "kafka.properties.fetch.wait.max.ms": 2})
    topic = mock.call("topic_new", brokers.producer, "requests", None, returns=mock.Handle)
    bed.callback(mock.call, "topic_destroy", topic)
    waiting: dict[bytes, asyncio.Future[bytes]] = {}

    def deliver(record: Any) -> None:
        if (arrival := waiting.pop(record.key, None)) and not arrival.done():
            arrival.set_result(record.value)
    follow_responses(bed, mock, brokers.address, deliver)

    async def call(number: int, deadline: float) -> Check:
        key, value, copies = b"%d" % number, string_value(text_of(number)), 2
        arrival = waiting[key] = asyncio.Future()
        mock.succeed("produce", topic, 0, copies, value, ctypes.c_size_t(len(value)), key, ctypes.c_size_t(len(key)), None)
        response = await arrival
        return lambda: response == string_value(text_of(number)[::-1])
    return call


async def jobs(bed: Testbed) -> Call:
    node = await suite_node(bed, "jobs", {})

    async def call(number: int, deadline: float) -> Check:
        runs = await node.request(WORK, b"count")
        return lambda: runs == b"%d" % (number + 1)
    return call


ENTRIES = {
    "runtime": Entry(lambda bed: through("plain", bed), "64 bytes by HTTP to a supervised service of three workers",
                     BACKWARDS, deadline_ms=10, rate=300),
    "protobuf": Entry(protobuf, "a call of a service's route, in turns as JSON and binary", BACKWARDS,
                      deadline_ms=10, rate=300),
    "store": Entry(lambda bed: through("store", bed), "a transaction that adds a row to SQLite, and a query for it",
                   "the row is read as it was written", deadline_ms=50, rate=150),
    "cluster": Entry(cluster, "a call of a service that only a second node has; both nodes count", BACKWARDS,
                     deadline_ms=10, rate=300),
    "http_client": Entry(http_client, "a call that goes on to a second node by HTTP; both nodes count", BACKWARDS,
                         deadline_ms=10, rate=300),
    "redis": Entry(redis, "a call whose response is one of 100 in Redis; its server counts", "it is that of this request",
                   deadline_ms=10, rate=300),
    "bridge": Entry(lambda bed: through("bridge", bed), "a call by BASP over TCP, between two bridges of one process",
                    BACKWARDS, deadline_ms=10, rate=300),
    "rollouts": Entry(rollouts, "a call during a canary of 50 %", "each of 100 keys keeps its version",
                      deadline_ms=10, rate=300, cases=200),
    "tracing": Entry(tracing, "a call with the sampler `all`",
                     f"{BACKWARDS}; without load, its spans are also found by its id", deadline_ms=10, rate=300, cases=5),
    "alerts": Entry(alerts, "from an event to its signed webhook, with an evaluation every 100 ms",
                    "the alert has the label and the detail of the event", deadline_ms=1000, rate=15, cases=3),
    "kafka": Entry(kafka, "from a topic through a service to a topic, on librdkafka's mock broker",
                   f"{BACKWARDS}, under its key", deadline_ms=500, rate=150, cases=5),
    "jobs": Entry(jobs, "an ordered run of a job, with its lease, a write and its history in SQLite",
                  "the job has run exactly once for each order", deadline_ms=100,
                  no_patterns="a calendar starts a job, and its runs never overlap"),
}
