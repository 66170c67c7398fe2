"""service.py NAME FILE [URL]: a service that calls URL, is traced by OpenTelemetry's SDK, and appends its spans to FILE.

It prints its port. The query NAME=FAULT of a request makes the service of that name slow, failing or limited.
"""

import signal
import socketserver
import sys
import threading
import time
from wsgiref import simple_server

import requests
from opentelemetry import trace
from opentelemetry.exporter.otlp.proto.common.trace_encoder import encode_spans
from opentelemetry.instrumentation.requests import RequestsInstrumentor
from opentelemetry.instrumentation.wsgi import OpenTelemetryMiddleware
from opentelemetry.sdk.resources import Resource
from opentelemetry.sdk.trace import TracerProvider, export

name, file, *callees = sys.argv[1:]
FAULTS = {f"{name}=failing": "500 Internal Server Error", f"{name}=limited": "429 Too Many Requests"}


class FileExporter(export.SpanExporter):
    def export(self, spans):
        with open(file, "ab") as out:
            out.write(encode_spans(spans).SerializeToString())
        return export.SpanExportResult.SUCCESS


class Server(socketserver.ThreadingMixIn, simple_server.WSGIServer):
    request_queue_size = 128


def handle(request, respond):
    query = request["QUERY_STRING"]
    status = FAULTS.get(query, "200 OK")
    if query == f"{name}=slow":
        time.sleep(0.15)
    for url in callees if query not in FAULTS else []:
        try:
            requests.get(f"{url}/?{query}", timeout=2).raise_for_status()
        except requests.RequestException:
            status = "502 Bad Gateway"
    respond(status, [("Content-Length", "0")])
    return []


provider = TracerProvider(resource=Resource({"service.name": name}))
provider.add_span_processor(export.BatchSpanProcessor(FileExporter(), schedule_delay_millis=1000))
trace.set_tracer_provider(provider)
RequestsInstrumentor().instrument()
server = simple_server.make_server("127.0.0.1", 0, OpenTelemetryMiddleware(handle), Server)
signal.signal(signal.SIGTERM, lambda *_: threading.Thread(target=server.shutdown).start())
print(f"port {server.server_port}.", flush=True)
server.serve_forever()
server.server_close()
