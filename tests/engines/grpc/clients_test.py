"""Outside clients of gRPC and of the Open Inference Protocol, unchanged, against nodes on loopback."""
import base64
import json
import os
import pathlib
import queue
import re
import subprocess
import sys
import tempfile
import unittest
import urllib.request

import grpc
import numpy
import tritonclient.grpc
import tritonclient.http
from google.protobuf import descriptor_pool, json_format, message_factory
from grpc_health.v1 import health_pb2, health_pb2_grpc
from grpc_reflection.v1alpha.proto_reflection_descriptor_database import ProtoReflectionDescriptorDatabase
from tritonclient.utils import InferenceServerException, np_to_triton_dtype

os.environ["no_proxy"] = os.environ["no_grpc_proxy"] = "127.0.0.1"
PROGRAMS, TOOLS = pathlib.Path(os.environ["PROGRAMS"]), pathlib.Path(os.environ["TOOLS"])
ROOT = pathlib.Path(__file__).resolve().parents[3]
TIME = 60
CASES = """empty_unary large_unary client_streaming server_streaming ping_pong empty_stream timeout_on_sleeping_server
cancel_after_begin cancel_after_first_response status_code_and_message special_status_message custom_metadata
unimplemented_method unimplemented_service pick_first_unary rpc_soak channel_soak orca_per_rpc orca_oob""".split()
ORCA = ["--service_config_json", '{"loadBalancingConfig": [{"test_backend_metrics_load_balancer": {}}]}']
MODELS = """
def echo(request):
    return request

def total(request):
    return request["x"].sum(axis=1)

def verdict(request):
    return {"rows": len(request["x"])}
"""


class WithNode(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def start(self, *command):
        environment = {**os.environ, "HOME": str(self.folder), "XDG_STATE_HOME": str(self.folder / "state")}
        self.node = self.enterContext(subprocess.Popen(command, cwd=self.folder, env=environment, text=True,
                                                       stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        self.addCleanup(self.node.terminate)
        self.port = next(found for line in self.node.stdout if (found := re.search(r"(^port |//127.0.0.1:)(\d+)", line)))[2]
        self.address = f"127.0.0.1:{self.port}"
        self.channel = self.enterContext(grpc.insecure_channel(self.address))

    def start_troupe(self, *arguments):
        self.start(PROGRAMS / "troupe", *arguments, "--set", "http.port=0", "--set", f"log.file={self.folder}/log",
                   "--set", f"http.token_file={self.folder}/token")

    def grpcurl(self, *arguments, request=None):
        flags = [] if request is None else ["-d", "@"]
        done = subprocess.run([TOOLS / "grpcurl", "-plaintext", *flags, self.address, *arguments], input=json.dumps(request),
                              text=True, capture_output=True, timeout=TIME)
        return done.stdout + done.stderr

    def method(self, name):
        """Returns a function for the method and the class of its requests, which reflection alone has described."""
        service, method = name.split("/")
        pool = descriptor_pool.DescriptorPool(ProtoReflectionDescriptorDatabase(self.channel))
        found = pool.FindServiceByName(service).methods_by_name[method]
        request, response = (message_factory.GetMessageClass(each) for each in (found.input_type, found.output_type))
        kind = "_".join("stream" if streams else "unary" for streams in (found.client_streaming, found.server_streaming))
        return getattr(self.channel, kind)("/" + name, request.SerializeToString, response.FromString), request

    def assert_status(self, code, function):
        with self.assertRaises(grpc.RpcError) as raised:
            function()
        self.assertEqual(raised.exception.code(), code, raised.exception.details())


class Interoperability(WithNode):
    def run_cases(self, *flags):
        for case in CASES:
            with self.subTest(case):
                subprocess.run([TOOLS / "client", "--server_host=127.0.0.1", f"--server_port={self.port}",
                                f"--test_case={case}", "--soak_per_iteration_max_acceptable_latency_ms=20000",
                                "--soak_overall_timeout_seconds=50", *flags, *(ORCA if "orca" in case else [])],
                               check=True, timeout=TIME)

    def test_the_cases_pass_without_tls(self):
        self.start(PROGRAMS / "interop_server")
        self.run_cases()

    def test_the_cases_pass_with_tls(self):
        subprocess.run("openssl req -x509 -newkey rsa:2048 -nodes -days 1 -subj /CN=test -keyout key.pem "
                       "-out certificate.pem -addext subjectAltName=IP:127.0.0.1".split(),
                       cwd=self.folder, check=True, capture_output=True)
        self.start(PROGRAMS / "interop_server", "certificate.pem", "key.pem")
        self.run_cases("--use_tls", "--use_test_ca", f"--ca_file={self.folder}/certificate.pem")


class Pipelines(WithNode):
    def setUp(self):
        super().setUp()
        self.start(PROGRAMS / "interop_server")
        self.double, self.number = self.method("grpc.testing.Numbers/Double")

    def numbers(self, values, **fields):
        return (self.number(value=value, **fields) for value in values)

    def test_each_of_several_calls_gets_its_own_responses_in_order(self):
        calls = [self.double(self.numbers(range(first, first + 500)), timeout=TIME) for first in (0, 1000, 2000)]
        for first, call in zip((0, 2000, 4000), calls):
            self.assertEqual([response.value for response in call], list(range(first, first + 1000, 2)))

    def test_a_failed_item_ends_its_call_after_the_earlier_responses(self):
        values = []
        call = self.double(self.numbers([1, 2, -1, 3]), timeout=TIME)
        self.assert_status(grpc.StatusCode.INVALID_ARGUMENT, lambda: values.extend(response.value for response in call))
        self.assertEqual(values, [2, 4])

    def test_a_client_that_does_not_read_slows_only_itself(self):
        offered = iter(range(20000))
        stuck = self.double(self.numbers(offered, padding=bytes(100000)), timeout=TIME)
        self.assertEqual(len(list(self.double(self.numbers(range(3000)), timeout=TIME))), 3000)
        stuck.cancel()
        self.assertLess(next(offered), 1000)

    def test_a_stream_is_confirmed_when_the_sink_has_it(self):
        add, number = self.method("grpc.testing.Numbers/Add")
        add((number(value=value) for value in range(1000)), timeout=TIME, compression=grpc.Compression.Gzip)
        self.assertEqual(json.loads(self.grpcurl("grpc.testing.Numbers/Sum")), {"value": "999000"})

    def test_each_call_gets_the_fold_of_its_own_results(self):
        total, _ = self.method("grpc.testing.Numbers/Total")
        calls = [total.future(self.numbers(range(count)), timeout=TIME) for count in (0, 100, 1000)]
        self.assertEqual([call.result().value for call in calls], [0, 9900, 999000])


class Node(WithNode):
    def test_tools_find_and_call_discovery_and_detection(self):
        self.start_troupe("node")
        self.assertEqual(self.grpcurl("list").split(), [
            "grpc.health.v1.Health", "grpc.reflection.v1.ServerReflection", "grpc.reflection.v1alpha.ServerReflection",
            "troupe.wire.Detection", "troupe.wire.Discovery"])
        self.assertIn("rpc Watch", self.grpcurl("describe"))
        statuses = json.loads(self.grpcurl("grpc.health.v1.Health/List"))["statuses"]
        self.assertEqual([statuses[""], statuses["troupe.wire.Detection"]], [{"status": "SERVING"}] * 2)
        capture = base64.b64encode((ROOT / "tests/captures/dns.pcap").read_bytes()).decode()
        found = self.grpcurl("troupe.wire.Discovery/Discover", request={"capture": capture, "deadline_ms": 30000})
        self.assertEqual("UDP/15353", json.loads(found)["results"][0]["group"]["name"])
        self.assertIn("InvalidArgument", self.grpcurl("troupe.wire.Discovery/Discover", request={"capture": "AAAA"}))

        office = (ROOT / "tests/captures/incidents/office.pcap").read_bytes()
        detect, request = self.method("troupe.wire.Detection/Detect")
        by_grpc = json_format.MessageToDict(detect(request(input=office), timeout=TIME))
        with urllib.request.urlopen(f"http://{self.address}/v1/detect", office, TIME) as response:
            self.assertEqual(by_grpc["incidents"], json.load(response)["incidents"])
        self.assert_status(grpc.StatusCode.INVALID_ARGUMENT, lambda: detect(request(input=b"\0\1\2"), timeout=TIME))

    def test_a_token_reaches_only_its_projects(self):
        made = subprocess.run([PROGRAMS / "troupe", "token", "operator", "ben", "--project", "office", "--set",
                               f"http.token_file={self.folder}/token"], text=True, capture_output=True, check=True)
        token = ("authorization", "Bearer " + made.stdout.split()[0])
        self.start_troupe("node", "--set", "learning.enabled=true", "--set", "http.writes_need_operator=true")
        capture = (ROOT / "tests/captures/dns.pcap").read_bytes()
        for name, field in ("Detection/Detect", "input"), ("Discovery/Discover", "capture"):
            call, request = self.method("troupe.wire." + name)
            message = request(**{field: capture})
            call(message, metadata=[token, ("troupe-project", "office")], timeout=TIME)
            for metadata in [token, ("troupe-project", "lab")], [("troupe-project", "office")]:
                self.assert_status(grpc.StatusCode.PERMISSION_DENIED, lambda: call(message, metadata=metadata, timeout=TIME))

    def test_health_needs_no_token_and_reports_the_stop(self):
        self.start_troupe("node", "--set", "http.trust_loopback=false")
        self.assertIn("Unauthenticated", self.grpcurl("list"))
        health, states = health_pb2_grpc.HealthStub(self.channel), health_pb2.HealthCheckResponse
        self.assertEqual(health.Check(health_pb2.HealthCheckRequest(service="troupe.wire.Discovery")).status, states.SERVING)
        unknown = health_pb2.HealthCheckRequest(service="no.Such")
        self.assert_status(grpc.StatusCode.NOT_FOUND, lambda: health.Check(unknown))
        self.assertEqual(next(health.Watch(unknown, timeout=TIME)).status, states.SERVICE_UNKNOWN)
        watch = health.Watch(health_pb2.HealthCheckRequest(), timeout=TIME)
        self.assertEqual(next(watch).status, states.SERVING)
        self.node.terminate()
        self.assertEqual(next(watch).status, states.NOT_SERVING)
        self.assertEqual(self.node.wait(TIME), 0)


class Inference(WithNode):
    def setUp(self):
        super().setUp()
        (self.folder / "models.py").write_text(MODELS)
        fields = {"total.code": "models.py:total", "total.inputs": "x FP32 -1x2", "total.outputs": "sums FP32 -1",
                  "verdict.code": "models.py:verdict", "verdict.access": "operator"}
        (self.folder / "node.yaml").write_text(json.dumps({"serving": {"python": sys.executable, "services": fields}}))
        self.start_troupe("serve", "models.py:echo", "--name", "echo", "--config", "node.yaml")
        self.clients = {api: self.enterContext(api.InferenceServerClient(self.address))
                        for api in (tritonclient.grpc, tritonclient.http)}

    def infer(self, api, model, arrays, binary=True, outputs=(), **options):
        form = {} if binary else {"binary_data": False}
        inputs = [api.InferInput(name, list(array.shape), np_to_triton_dtype(array.dtype)).set_data_from_numpy(array, **form)
                  for name, array in arrays.items()]
        return self.clients[api].infer(model, inputs, outputs=[api.InferRequestedOutput(name, **form) for name in outputs],
                                       **options)

    def test_both_clients_see_the_server_and_its_models(self):
        for client in self.clients.values():
            self.assertTrue(client.is_server_live() and client.is_server_ready() and client.is_model_ready("echo", "1.0"))
            self.assertFalse(client.is_model_ready("other") or client.is_model_ready("echo", "9"))
            self.assertRaisesRegex(InferenceServerException, "no such model", client.get_model_metadata, "other")
        self.assertEqual(self.clients[tritonclient.http].get_model_metadata("total")["inputs"],
                         [{"name": "x", "datatype": "FP32", "shape": [-1, 2]}])
        self.assertEqual(self.clients[tritonclient.grpc].get_model_metadata("total").outputs[0].shape, [-1])
        self.assertEqual({self.clients[tritonclient.grpc].get_server_metadata().name,
                          self.clients[tritonclient.http].get_server_metadata()["name"]}, {"troupe"})

    def test_each_datatype_comes_back(self):
        types = "bool int8 int16 int32 int64 uint8 uint16 uint32 uint64 float32 float64".split()
        arrays = {name: numpy.arange(6).reshape(2, 3).astype(name) for name in types}
        only_binary = {"half": numpy.ones(3, numpy.float16), "bytes": numpy.array([b"\xff", b""], object),
                       "large": numpy.arange(1 << 20, dtype=numpy.float32)}
        for api, binary in (tritonclient.grpc, True), (tritonclient.http, True), (tritonclient.http, False):
            sent = {**arrays, **only_binary} if binary else arrays
            result = self.infer(api, "echo", sent, binary, () if binary else sent)
            for name, array in sent.items():
                numpy.testing.assert_array_equal(result.as_numpy(name), array, strict=True)

    def test_versions_roles_and_errors(self):
        rows = {"x": numpy.array([[1, 2], [3, 4]], numpy.float32)}
        token = {"authorization": "Bearer " + (self.folder / "token").read_text().split()[0]}
        for api in self.clients:
            self.assertEqual(list(self.infer(api, "total", rows, model_version="1.0").as_numpy("sums")), [3, 7])
            self.assertEqual(self.infer(api, "verdict", rows, headers=token).as_numpy("output")[0], b'{"rows":2}')
            for reason, model, options in (("token", "verdict", {}), ("no such model", "other", {}),
                                           ("version", "total", {"model_version": "9"}),
                                           ("no output 'y'", "total", {"outputs": ["y"]})):
                self.assertRaisesRegex(InferenceServerException, reason, self.infer, api, model, rows, **options)

    def test_both_clients_read_the_configuration_of_a_model(self):
        by_grpc = self.clients[tritonclient.grpc].get_model_config("total", "1", as_json=True)["config"]
        self.assertEqual(by_grpc["input"], [{"name": "x", "data_type": "TYPE_FP32", "dims": ["-1", "2"]}])
        by_http = self.clients[tritonclient.http].get_model_config("total", "1")
        self.assertEqual((by_http["max_batch_size"], by_http["output"]),
                         (0, [{"name": "sums", "data_type": "TYPE_FP32", "dims": [-1]}]))
        for client in self.clients.values():
            self.assertRaisesRegex(InferenceServerException, "no such model", client.get_model_config, "other")

    def test_bodies_may_be_compressed(self):
        sent = {"x": numpy.arange(5000, dtype=numpy.int32)}
        for name, binary in ("gzip", True), ("gzip", False), ("deflate", True), ("deflate", False):
            result = self.infer(tritonclient.http, "echo", sent, binary, sent, model_version="1",
                                request_compression_algorithm=name, response_compression_algorithm=name)
            numpy.testing.assert_array_equal(result.as_numpy("x"), sent["x"])
        for name in "gzip", "deflate":
            result = self.infer(tritonclient.grpc, "echo", sent, model_version="1", compression_algorithm=name)
            numpy.testing.assert_array_equal(result.as_numpy("x"), sent["x"])

    def test_a_stream_goes_on_after_a_failed_request(self):
        client, outcomes = self.clients[tritonclient.grpc], queue.Queue()
        client.start_stream(lambda result, error: outcomes.put(error or result))
        rows = tritonclient.grpc.InferInput("x", [1, 2], "FP32").set_data_from_numpy(numpy.array([[1, 2]], numpy.float32))
        for model in "other", "verdict", "total":
            client.async_stream_infer(model, [rows], request_id=model, enable_empty_final_response=True)
        self.assertIn("no such model", str(outcomes.get(timeout=TIME)))
        self.assertIn("needs a token", str(outcomes.get(timeout=TIME)))
        last = outcomes.get(timeout=TIME)
        self.assertEqual((last.get_response().id, list(last.as_numpy("sums"))), ("total", [3]))
        self.assertTrue(last.get_response().parameters["triton_final_response"].bool_param)
        client.stop_stream()
        self.assertTrue(outcomes.empty())

    def test_the_clients_of_kserve_work(self):
        # Both packages define the messages of the protocol, so one process cannot import both.
        script = pathlib.Path(__file__).with_name("kserve_client.py")
        done = subprocess.run([os.environ["KSERVE_PYTHON"], "-B", script, self.address],
                              text=True, capture_output=True, timeout=3 * TIME)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_grpcurl_sends_typed_contents(self):
        request = {"model_name": "total", "id": "7",
                   "inputs": [{"name": "x", "datatype": "INT64", "shape": [1, 2], "contents": {"int64_contents": [1, 2]}}]}
        response = json.loads(self.grpcurl("inference.GRPCInferenceService/ModelInfer", request=request))
        self.assertEqual((response["id"], response["modelVersion"]), ("7", "1.0"))
        self.assertEqual(base64.b64decode(response["rawOutputContents"][0]), (3).to_bytes(8, "little"))


if __name__ == "__main__":
    unittest.main()
