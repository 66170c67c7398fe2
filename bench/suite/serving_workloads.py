"""Served models, trees, and the methods of gRPC that `troupe node` has."""
import json
import shutil
from collections.abc import Iterator

from load import Check
from measure import Call, Entry
from program_workloads import CASES, flow_log, overlap
from testbed import Failure, Node, Testbed

FEATURES, TREES, LEAVES = 8, 100, 16
SUM_OF_LEAVES = "each prediction is the sum of the leaves that the generator finds"
BY_CURL = "each call starts curl, whose time and CPU are in the figures"


class Forest:
    """Drawn trees, written to model.txt as LightGBM would. All numbers are whole or halves, so sums are exact."""

    def __init__(self, bed: Testbed) -> None:
        self.rng = bed.rng
        # The children of node n are 2n + 1 and 2n + 2, and the leaves follow the splits.
        self.trees = [([(self.rng.randrange(FEATURES), self.rng.randrange(100) + 0.5) for _ in range(LEAVES - 1)],
                       [self.rng.randint(-99, 99) for _ in range(LEAVES)]) for _ in range(TREES)]
        (bed.folder / "model.txt").write_text("\n".join(self.lines()))

    def lines(self) -> Iterator[str]:
        yield f"tree\nversion=v4\nnum_tree_per_iteration=1\nmax_feature_idx={FEATURES - 1}\nobjective=regression"
        yield "feature_names=" + " ".join(f"x{feature}" for feature in range(FEATURES))
        children = [*range(1, LEAVES - 1), *(~leaf for leaf in range(LEAVES))]
        for index, (splits, leaves) in enumerate(self.trees):
            yield f"\nTree={index}\nnum_leaves={LEAVES}\nnum_cat=0"
            columns: dict[str, list[int] | list[float]] = {
                "split_feature": [feature for feature, _ in splits], "threshold": [threshold for _, threshold in splits],
                "decision_type": [0] * len(splits), "left_child": children[::2], "right_child": children[1::2],
                "leaf_value": leaves, "leaf_count": [1] * LEAVES,
                "internal_count": [2 * LEAVES >> (node + 1).bit_length() for node in range(len(splits))]}
            yield from (f"{key}={' '.join(map(str, values))}" for key, values in columns.items())
        yield "end of trees\n"

    def predict(self, row: list[int]) -> int:
        total = 0
        for splits, leaves in self.trees:
            node = 0
            while node < len(splits):
                feature, threshold = splits[node]
                node = 2 * node + (1 if row[feature] <= threshold else 2)
            total += leaves[node - len(splits)]
        return total

    def draw(self, count: int) -> tuple[list[list[int]], list[int]]:
        """Rows and their predictions."""
        rows = [[self.rng.randint(0, 100) for _ in range(FEATURES)] for _ in range(count)]
        return rows, list(map(self.predict, rows))


async def serving(bed: Testbed) -> Call:
    (bed.folder / "model.py").write_text('def score(request):\n    return {"score": sum(request["x"])}\n')
    bed.environment["TMPDIR"] = str(bed.folder)  # A node that is killed cannot remove its private folder.
    node = await bed.node({"serving.services.scorer.code": "model.py:score", "services.scorer.workers": 2})

    async def call(number: int, deadline: float) -> Check:
        values = list(range(number, number + 16))
        response = await node.request("POST /v1/services/scorer", json.dumps({"x": values}).encode(), "application/json")
        return lambda: bool(json.loads(response) == {"score": sum(values)})
    return call


async def trees(bed: Testbed) -> Call:
    rows, expected = Forest(bed).draw(500)
    (bed.folder / "rows.csv").write_text("".join(",".join(map(str, row)) + "\n" for row in rows) * 20)

    async def call(number: int, deadline: float) -> Check:
        output = bed.command("troupe", "predict", "--model", "model.txt", "rows.csv")
        return lambda: list(map(float, output.split())) == expected * 20
    return call


async def inference(bed: Testbed) -> Call:
    forest = Forest(bed)
    node = await bed.node({"serving.services.forest.model": "model.txt"})
    cases = [(json.dumps({"inputs": [{"name": "rows", "datatype": "FP32", "shape": [len(rows), FEATURES], "data": rows}]}),
              expected) for rows, expected in (forest.draw(10) for _ in range(CASES))]

    async def call(number: int, deadline: float) -> Check:
        request, expected = cases[number % CASES]
        response = await node.request("POST /v2/models/forest/infer", request.encode(), "application/json")
        return lambda: [output["data"] for output in json.loads(response)["outputs"]] == [expected]
    return call


def varint(number: int) -> bytes:
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def unary_call(bed: Testbed, node: Node, method: str, first_field: bytes) -> tuple[int, bytes]:
    """Sends a message with one field of bytes. Returns the status of gRPC and the response."""
    if not (curl := shutil.which("curl")):
        raise Failure("there is no curl; ./dev bench suite installs it")
    message, response = b"\n" + varint(len(first_field)) + first_field, bed.folder / "response"
    (bed.folder / "request").write_bytes(b"\0" + len(message).to_bytes(4, "big") + message)
    (bed.folder / "headers").write_text(f"Content-Type: application/grpc\nTE: trailers\nAuthorization: Bearer {node.token}")
    response.write_bytes(b"")
    head = bed.command(curl, "-sS", "--http2-prior-knowledge", "-H@headers", "--data-binary", "@request", "-D-",
                       "-oresponse", f"http://127.0.0.1:{node.port}/{method}")
    if not (status := head.partition("grpc-status:")[2].split()):
        raise Failure(f"{method}: no grpc-status in {head[:300]!r}")
    return int(status[0]), response.read_bytes()[5:]


def struct_entry(key: str, text: str) -> bytes:
    """A short text in Protobuf's Struct."""
    return bytes([10, len(key), *key.encode(), 18, len(text) + 2, 26, len(text), *text.encode()])


async def grpc(bed: Testbed) -> Call:
    node = await bed.node({"detection.enabled": "true"})
    cases = [(flow_log(bed.rng, threat), {threat} - {"none"}) for threat in ["none", "scan", "flood"] * (CASES // 3)]

    async def call(number: int, deadline: float) -> Check:
        log, threats = cases[number % CASES]
        status, response = unary_call(bed, node, "troupe.wire.Detection/Detect", log)
        if status != 0:
            raise Failure(f"Detect: status {status} of gRPC")
        return lambda: overlap({kind for kind in ("scan", "flood") if struct_entry("kind", kind) in response}, threats)
    return call


async def grpc_services(bed: Testbed) -> Call:
    node = await bed.node({})
    cases = [(b"troupe.wire.Discovery", (0, b"\x08\x01")), (b"no.Such", (5, b""))]  # OK with SERVING, and NOT_FOUND

    async def call(number: int, deadline: float) -> Check:
        service, expected = cases[number % 2]
        answer = unary_call(bed, node, "grpc.health.v1.Health/Check", service)
        return lambda: answer == expected
    return call


ENTRIES = {
    "serving": Entry(serving, "16 numbers in JSON for a function in two processes of Python, whose CPU and memory are not "
                     "counted", "the score is their sum", deadline_ms=50, rate=200),
    "trees": Entry(trees, f"`troupe predict` of 10,000 rows with {TREES} generated trees of {LEAVES} leaves", SUM_OF_LEAVES,
                   deadline_ms=200, cases=2, no_patterns="it reads a file; `inference` has trees under load"),
    "inference": Entry(inference, f"a tensor of ten rows in JSON to /v2, for {TREES} generated trees of {LEAVES} leaves",
                       SUM_OF_LEAVES, deadline_ms=50, rate=200, cases=CASES),
    "grpc": Entry(grpc, "a generated log of 1,000 flows to troupe.wire.Detection/Detect",
                  "it names a scan or a flood just if that was planted", deadline_ms=300, cases=CASES, no_patterns=BY_CURL),
    "grpc_services": Entry(grpc_services, "grpc.health.v1.Health/Check", "a service of the node is SERVING, and an unknown "
                           "one is NOT_FOUND", deadline_ms=100, cases=2, no_patterns=BY_CURL),
}
