"""Callers of REST and gRPC behind nginx and Traefik. They check each response, and repeat no call."""
import collections
import concurrent.futures
import contextlib
import http.client
import json
import pathlib
import runpy
import struct
import threading

import grpc

from container import SOURCE
from control_plane import eventually, start
from pods import SERVICE_ADDRESS, SERVICE_NAME
from testbed import run

# nginx never learns of the pods, so only the node can end the connections that it keeps to one that stops.
NGINX = """
daemon off; pid nginx.pid; events {}
http {
  access_log off; keepalive_requests 100000000;
  proxy_ssl_verify on; proxy_ssl_name NAME; proxy_ssl_trusted_certificate certificates/ca.pem;
  grpc_ssl_verify on; grpc_ssl_name NAME; grpc_ssl_trusted_certificate certificates/ca.pem;
  upstream rest { server ADDRESS:8080; keepalive 16; keepalive_requests 100000000; }
  upstream rpc { server ADDRESS:8080; keepalive 16; keepalive_requests 100000000; }
  server {
    listen 127.0.0.1:8001;
    location / { proxy_pass https://rest; proxy_http_version 1.1; proxy_set_header Connection ""; }
  }
  server { listen 127.0.0.1:8002 http2; location / { grpc_pass grpcs://rpc; } }
}
""".replace("ADDRESS", SERVICE_ADDRESS).replace("NAME", SERVICE_NAME)


def post(connection, token, request):
    connection.request("POST", "/v1/services/model", json.dumps(request),
                       {"Authorization": f"Bearer {token}", "Content-Type": "application/json"})
    response = connection.getresponse()
    return response.status, response.read().decode()


def rest_caller(port, token):
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=30)

    def call(number):
        try:
            status, body = post(connection, token, {"number": number})
            return "ok" if status == 200 and json.loads(body) == {"twice": 2 * number} else f"{status} {body[:100]}"
        except (OSError, http.client.HTTPException) as failure:
            connection.close()
            return repr(failure)
    return call


def grpc_caller(port, token):
    messages = runpy.run_path("inference_pb2.py")
    channel = grpc.insecure_channel(f"127.0.0.1:{port}", [("grpc.enable_retries", 0)])
    infer = channel.unary_unary("/inference.GRPCInferenceService/ModelInfer",
                                messages["ModelInferRequest"].SerializeToString, messages["ModelInferResponse"].FromString)

    def call(number):
        request = messages["ModelInferRequest"](model_name="model", raw_input_contents=[struct.pack("<q", number)],
                                                inputs=[{"name": "number", "datatype": "INT64", "shape": [1]}])
        try:
            response = infer(request, timeout=30, metadata=[("authorization", f"Bearer {token}")])
            return "ok" if response.raw_output_contents == [struct.pack("<q", 2 * number)] else "a wrong response"
        except grpc.RpcError as failure:
            return f"{failure.code()} {failure.details()}"
    return call


def call_until(stopped, call):
    outcomes = collections.Counter()
    while not stopped.wait(0.02):
        outcomes[call(outcomes.total())] += 1
    return outcomes


@contextlib.contextmanager
def under_load(token):
    """Yields the outcomes of each route, which are filled in when the block ends."""
    run("protoc", "-I", SOURCE / "messages/grpc", "--python_out=.", "inference.proto")
    pathlib.Path("nginx.conf").write_text(NGINX)
    start("nginx -p . -c nginx.conf -e stderr")
    start("traefik --global.checknewversion=false --global.sendanonymoususage=false --log.level=debug --log.nocolor "
          "--entrypoints.web.address=127.0.0.1:8003 --providers.file.directory=traefik")
    routes = {"nginx, REST": (rest_caller, 8001), "nginx, gRPC": (grpc_caller, 8002),
              "Traefik, REST": (rest_caller, 8003), "Traefik, gRPC": (grpc_caller, 8003)}
    callers = [(route, caller(port, token)) for route, (caller, port) in routes.items() for _ in range(4)]
    for route, call in callers:
        eventually(lambda: call(0) == "ok", f"a first call succeeds through {route}", 60)
    outcomes, stopped = collections.defaultdict(collections.Counter), threading.Event()
    with concurrent.futures.ThreadPoolExecutor(len(callers)) as threads:
        tasks = [(route, threads.submit(call_until, stopped, call)) for route, call in callers]
        try:
            yield outcomes
        finally:
            stopped.set()
    for route, task in tasks:
        outcomes[route] += task.result()
