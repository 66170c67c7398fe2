"""The Python worker, as a process that a played node drives."""
import signal
import socket
import struct
import unittest

from played_node import (BATCH, CALL, CANCEL, CRASH, ERROR, FAR, HELLO, REQUEST, RESPONSE, SPAN, PlayedNode, TestCase,
                         as_json, batch, context, field, frame, request, sized)

# The request is the code, so that one process shows many cases.
EVALUATOR = """
    import logging, os, sys, troupe
    def fail(error):
        raise error
    def handle(request):
        return eval(request)
"""
DOUBLER = """
    import troupe
    class Model:
        runs = 0
        def batch(self, requests):
            self.runs += 1
            if "stop" in requests:
                raise KeyError("stop")
            if "short" in requests:
                return []
            return [troupe.Error("bad_input", "zero") if x == 0 else [2 * x, len(requests), self.runs] for x in requests]
"""


# Debian has no OpenTelemetry for Python. This stands for the calls of its API that the worker makes.
OPEN_TELEMETRY = {
    "opentelemetry/context.py": "import contextvars\n_current = contextvars.ContextVar('current', default={'baggage': 1})\n"
                                "get_current, attach, detach = _current.get, _current.set, _current.reset",
    "opentelemetry/trace/propagation/tracecontext.py":
        "class TraceContextTextMapPropagator:\n  def extract(self, carrier, context): return {**context, **carrier}",
    "opentelemetry/sdk/trace.py": "from opentelemetry.context import get_current"}


class WorkerTest(TestCase):
    def start(self, *arguments, **settings):
        node = self.enterContext(PlayedNode(*arguments, **settings))
        _, hello = node.expect(HELLO)
        self.assertEqual((hello.take("I"), hello.text(), hello.text()), (1, *["troupe.serving.Payload"] * 2))
        node.takes_batches = hello.take("B") == 1
        return node


class Requests(WorkerTest):
    def test_a_class_gets_its_arguments_keeps_its_state_and_ends_with_the_socket(self):
        node = self.start("""
            import neighbour
            class Sum:
                def __init__(self, start):
                    self.total = int(start)
                def __len__(self):
                    return 0
                def __call__(self, request):
                    print("adding", request)
                    self.total += neighbour.FACTOR * request
                    return self.total
            """, "model.py:Sum", "start=10")
        node.send(request(1, 1), request(2, 2))
        self.assertEqual(node.answers(2), {1: as_json(13), 2: as_json(19)})
        self.assertEqual(node.output.read_text(), "adding 1\nadding 2\n")
        self.assertFalse(node.takes_batches)
        node.socket.shutdown(socket.SHUT_WR)
        self.assertEqual((node.wait(), node.status()), (0, (0, 2, "")))

    def test_frames_may_be_cut_anywhere_and_larger_than_a_read(self):
        node = self.start("async def echo(request): return request", "model:echo")
        for byte in request(1, "é"):
            node.send(bytes([byte]))
        self.assertEqual(node.answers(1), {1: as_json("é")})
        for payload in field(2, b""), field(2, bytes(range(256)) * 8000):
            self.assertEqual(node.call(payload), payload)

    def test_an_error_fails_one_request_and_names_its_cause(self):
        node = self.start(EVALUATOR, max_bytes=1024)
        for value, expected in (
                ("fail(KeyError('x'))", r"internal: KeyError: 'x' \(model.py:4\)"),
                ("fail(troupe.Error('bad_input', 'no x'))", "bad_input: no x$"),
                ("troupe.Error('overloaded', 'later')", "overloaded: later$"),
                ("fail(troupe.Error('teapot', 'no'))", "internal: Error: teapot: no"),
                ("fail(OSError('é' * 99999))", r"internal: OSError: é{3500} \[\.\.\.\] é{588}$"),
                ("{1}", "internal: .* cannot be sent: a value of the type set is neither JSON nor an array"),
                ("float('nan')", "internal: ValueError: the result of the handler cannot be sent: Out of range float"),
                ("logging.getLogger().setLevel('loud')", r"internal: ValueError: .* \(model.py:6\)$"),
                ("bytes(1022)", "too_large: the response has 1025 bytes, but isolation.max_message_bytes is 1024"),
                (field(1, b'{"x": '), "bad_input: the JSON is invalid: .* column 7"),
                (field(1, b"[NaN]"), "bad_input: the JSON is invalid: NaN"),
                (field(1, b"[" * 100000), "bad_input: the JSON is nested too deep")):
            self.assertRegex(node.call(value), "^" + expected)
        self.assertEqual(len(node.call("bytes(1021)")), 1024)
        self.assertIn('model.py", line 4, in fail', node.logs[0][3]["traceback"])
        node.send(request(1, "fail(troupe.Error('rate_limited', 'wait', 0.25))"))
        _, body = node.expect(ERROR)
        self.assertEqual((body.text(), body.text(), body.take("Q")), ("rate_limited", "wait", 250_000_000))

    def test_a_request_for_which_nobody_waits_is_not_run(self):
        node = self.start(EVALUATOR)
        node.send(request(1, "os._exit(1)", deadline=1), request(2, "os._exit(1)"), request(3, "3"), frame(CANCEL, 2))
        answers = node.answers(3)
        self.assertEqual([answers[1][:17], answers[2][:9], answers[3]], ["deadline_exceeded", "cancelled", as_json(3)])

    def test_a_running_request_sees_its_cancellation_and_delays_no_earlier_response(self):
        node = self.start(EVALUATOR)
        node.send(request(1, "troupe.context().expired()"), request(2, "troupe.context().call('x', 1)"),
                  request(3, "troupe.context().start_call('y', 1) and any(iter(troupe.context().expired, True))"))
        self.assertEqual(node.answers(1), {1: as_json(False)})
        call, _ = node.expect(CALL)
        self.assertEqual(node.status(), (2, 2, ""))
        node.send(frame(CANCEL, 2))
        self.assertEqual(node.expect(CANCEL)[0], call)
        node.send(frame(ERROR, call, sized("cancelled") + sized("gone") + bytes(8)))
        self.assertEqual(node.answers(1), {2: "cancelled: gone"})
        node.expect(CALL)
        node.send(frame(CANCEL, 3))
        self.assertEqual(node.answers(1), {3: as_json(False)})


class Surroundings(WorkerTest):
    def test_the_handler_knows_its_context_and_logs_with_its_ids(self):
        node = self.start(EVALUATOR)
        self.assertEqual(node.call("[(c := troupe.context()).request_id, c.caller, c.routing_key, c.priority, "
                                   "c.remaining() > 1e9, c.trace_headers(), 'TROUPE_WORKER' in os.environ]"),
                         as_json([77, "shop", "key", "urgent", True,
                                  {"traceparent": f"00-{5:016x}{6:016x}-{9:016x}-00", "tracestate": "a=b"}, False]))
        node.call("logging.debug('no'), logging.getLogger('m').warning('%d rows', 3, extra={'shard': 7})")
        self.assertEqual(node.logs, [(3, "python_log", (77, 5, 6), {"logger": "m", "text": "3 rows", "shard": "7"})])

    def test_a_call_has_only_its_own_idempotency_key_and_its_error_says_whether_it_may_have_run(self):
        node = self.start("""
            import troupe
            def handle(key):
                try:
                    troupe.context().call("a", 1, idempotency_key=key)
                except troupe.Error as error:
                    return [troupe.context().idempotency_key, error.may_have_run]
            """)
        for outer, inner, may_have_run in (("outer", "", True), ("", "inner", False)):
            node.send(frame(REQUEST, 1, context() + b"\0" + sized(as_json(inner)) + b"\0" +
                            (sized(outer) + b"\0" if outer else b"")))
            identifier, body = node.expect(CALL)
            self.assertTrue(body.rest.endswith(sized(as_json(1)) + (sized("") + sized(inner) + b"\0" if inner else b"")))
            node.send(frame(ERROR, identifier, sized("overloaded") + sized("full") + bytes(8) + bytes([may_have_run])))
            self.assertEqual(node.answers(1), {1: as_json([outer, may_have_run])})

    def test_an_error_that_is_passed_on_keeps_its_cause_if_the_node_has_named_one(self):
        node = self.start(EVALUATOR)
        error = sized("overloaded") + sized("full") + bytes(8)
        for received, passed_on in ((b"\0\2\0", b"\1\2"), (b"\0", b"")):
            node.send(request(1, "troupe.context().call('a', 1)"))
            node.send(frame(ERROR, node.expect(CALL)[0], error + received))
            self.assertEqual(node.expect(ERROR)[1].rest, error + passed_on)

    def test_calls_run_at_once_below_their_span_and_also_before_the_hello(self):
        node = self.enterContext(PlayedNode("""
            import troupe
            OFFSET = troupe.context().call("settings", None)
            def handle(request):
                context = troupe.context()
                with context.span("lookup") as span:
                    span.set("rows", 2), span.set("warm", True), span.set("ratio", 0.5), span.set("table", "t")
                    span.event("sent")
                    first, second = context.start_call("shop/a", b"x"), context.start_call("b", 2, timeout=5)
                    return [first.result() + OFFSET, second.result()]
            """))
        node.send(frame(RESPONSE, node.expect(CALL)[0], sized(as_json(100))))
        node.expect(HELLO)
        node.send(request(1, None, flags=3))
        (first, body), (second, shorter) = node.expect(CALL), node.expect(CALL)
        self.assertLess([shorter.text(), shorter.text(), shorter.text(), shorter.take("Q")][3], FAR)
        node.send(frame(ERROR, second, sized("overloaded") + sized("b is full") + bytes(8)),
                  frame(RESPONSE, first, sized(as_json(1))))
        _, span = node.expect(SPAN)
        high, low, own_id, probability, flags, parent, start, end = span.take("QQQfBQQQ")
        self.assertEqual((high, low, probability, flags, parent, start <= end), (5, 6, 0.5, 3, 9, True))
        self.assertEqual(span.rest[:-8], b"".join((
            sized("lookup"), sized("overloaded"), b"\4\0\0\0", sized("rows"), struct.pack("<Bq", 1, 2), sized("warm"),
            b"\3\1", sized("ratio"), struct.pack("<Bd", 2, 0.5), sized("table"), b"\0", sized("t"), b"\1\0\0\0",
            sized("sent"))))
        self.assertEqual(body.rest, sized("shop/a") + sized("troupe.serving.Payload") * 2 + context(span=own_id, flags=3) +
                         sized(field(2, b"x")))
        self.assertEqual(node.answers(1), {1: "overloaded: b is full"})

        node.send(request(2, None))  # A trace that is not recorded gets no span.
        node.send(*[frame(RESPONSE, node.expect(CALL)[0], sized(as_json(value))) for value in (1, 2)])
        self.assertEqual(node.answers(1), {2: as_json([101, 2])})

    def test_sigterm_spares_the_worker_but_neither_its_forks_nor_its_programs(self):
        node = self.start("""
            import multiprocessing, signal, subprocess
            def handle(request):
                signal.raise_signal(signal.SIGTERM)
                fork = multiprocessing.get_context("fork").Process(target=signal.pause)
                fork.start()
                fork.terminate()
                fork.join()
                return [fork.exitcode, subprocess.call("kill $$", shell=True)]
        """)
        self.assertEqual(node.call(0), as_json([-signal.SIGTERM] * 2))

    def test_the_child_of_a_fork_does_not_speak_for_the_worker(self):
        node = self.start(EVALUATOR)
        self.assertEqual(node.call("os.waitpid(child, 0)[1] if (child := os.fork()) else logging.error('from the child')"),
                         as_json(0))
        self.assertEqual((node.call("2"), node.logs, node.output.read_text()), (as_json(2), [], "from the child\n"))


class OpenTelemetry(WorkerTest):
    def parent(self, span):
        return {"baggage": 1, "traceparent": f"00-{5:016x}{6:016x}-{span:016x}-01", "tracestate": "a=b"}

    def test_each_form_of_handler_continues_a_sampled_trace_and_passes_it_to_no_later_request(self):
        for source, options in (("def handle(x): return [get_current()]", ""), ("def handle(x): yield get_current()", ""),
                                ("@troupe.batched\ndef handle(x): return [[get_current()]]", ""),
                                ("async def handle(x): return [get_current()]", ""),
                                ("async def handle(x): return await asyncio.sleep(0.01) or [get_current()]", "concurrent"),
                                ("async def handle(x): yield get_current()", "")):
            node = self.start("import asyncio, troupe\nfrom opentelemetry.sdk.trace import get_current\n" + source,
                              options=options, files=OPEN_TELEMETRY)
            node.send(request(1, 0, span=1, flags=3), request(2, 0, span=2, flags=3), request(3, 0, flags=5))
            self.assertEqual(node.answers(3), {1: as_json([self.parent(1)]), 2: as_json([self.parent(2)]),
                                               3: as_json([{"baggage": 1}])}, source)

    def test_nothing_is_imported_or_attached_until_the_handler_has_imported_the_sdk(self):
        node = self.start(EVALUATOR, files=OPEN_TELEMETRY)
        current = "__import__('opentelemetry.%s').context.get_current()"
        for code, expected in (("'opentelemetry' in sys.modules", as_json(False)),
                               *[(current % name, as_json({"baggage": 1})) for name in ("context", "context", "sdk.trace")],
                               (current % "context", as_json(self.parent(9))), ("1 / 0", "internal: ZeroDivisionError")):
            node.send(request(1, code, flags=3))
            self.assertEqual(node.answers(1)[1][:len(expected)], expected, code)
        self.assertEqual(node.call(current % "context"), as_json({"baggage": 1}))


class Batches(WorkerTest):
    def test_each_request_of_a_batch_has_its_own_result(self):
        node = self.start(DOUBLER, "model.py:Model")
        self.assertTrue(node.takes_batches)
        node.send(frame(BATCH, 1, struct.pack("<I", 5)), request(1, 4), request(2, 0), request(3, field(1, b"{")),
                  request(4, 1, deadline=1), request(5, 5))
        answers = node.answers(5)
        self.assertEqual([answers[1], answers[2], answers[3][:9], answers[4][:8], answers[5]],
                         [as_json([8, 3, 1]), "bad_input: zero", "bad_input", "deadline", as_json([10, 3, 1])])
        self.assertEqual(node.call(1), as_json([2, 1, 2]))
        self.assertIn("0 results for 1 requests", node.call("short"))

    def test_a_batch_that_raises_is_split_until_the_request_at_fault_is_alone(self):
        node = self.start(DOUBLER, "model.py:Model")
        node.send(batch(1, 2, "stop", 4))
        self.assertEqual(node.answers(4), {1: as_json([2, 2, 2]), 2: as_json([4, 2, 2]), 4: as_json([8, 1, 5]),
                                           3: "internal: KeyError: 'stop' (model.py:8)"})

    def test_a_batch_is_not_split_if_no_request_may_run_twice(self):
        node = self.start(DOUBLER, "model.py:Model", flags=1)
        node.send(batch(1, "stop"))
        self.assertEqual(set(node.answers(2).values()), {"internal: KeyError: 'stop' (model.py:8)"})

    def test_a_marked_function_takes_batches_and_a_plain_one_runs_them_one_by_one(self):
        for source, expected in (("import troupe\n@troupe.batched\ndef handle(requests, unit):\n"
                                  "  return [f'{len(troupe.context().members)}{unit}' for _ in requests]", ("2m", "2m")),
                                 ("def handle(request, unit): return f'{request}{unit}'", ("7m", "8m"))):
            node = self.start(source, "model.py:handle", "unit=m")
            node.send(batch(7, 8))
            self.assertEqual(node.answers(2), {1: as_json(expected[0]), 2: as_json(expected[1])})

    def test_a_method_of_a_class_or_of_an_object_can_be_the_handler(self):
        source = ("class Model:\n  def __init__(self, unit='s'): self.unit = unit\n"
                  "  def predict(self, x): return f'{x}{self.unit}'\nmodel = Model()")
        self.assertEqual(self.start(source, "model.py:Model.predict", "unit=m").call(7), as_json("7m"))
        self.assertEqual(self.start(source, "model.py:model.predict").call(7), as_json("7s"))


class Crashes(WorkerTest):
    def test_what_cannot_be_loaded_is_named(self):
        for source, target, expected in (
                ("\nimport no_such_library", "model.py:f", r"'no_such_library' \(model.py:2\); install it for /.*--python"),
                ("def f(:", "model.py:f", r"SyntaxError: .*\(model.py, line 1\)$"),
                ("class Scorer: pass", "model.py:Scorrer", "model.py has no Scorrer; it defines Scorer"),
                ("class Scorer: pass", "model.py:Scorer", "Scorer must be a function, or a class with __call__"),
                ("class M:\n  def run(self, x): pass", "model.py:M", r"its methods \(run\) as M.METHOD$"),
                ("class M:\n  def run(self, x): pass", "model.py:M.predict", "M has no predict; it defines run$"),
                ("def f(a, b): pass", "model.py:f", "the handler must take one request: missing .* 'b'"),
                ("", "other.py:f", "there is no file /.*/other.py"),
                ("", "model.py", "name a class or a function")):
            node = self.enterContext(PlayedNode(source, target))
            identifier, body = node.expect(CRASH)
            self.assertRegex(body.text(), f"^{target} cannot be loaded: .*{expected}")
            self.assertEqual((identifier, node.wait()), (0, 1))

    def test_a_file_with_a_relative_import_is_told_its_name_as_a_module(self):
        files = {"src/service.py": "from .rules import predict", "src/rules.py": "def predict(request): return 1",
                 "src/late.py": "class Model:\n  def __init__(self): from . import rules", "src/other.py": "import service",
                 "my-app/shop/__init__.py": "", "my-app/shop/api/__init__.py": "",
                 "my-app/shop/api/main.py": "from .. import x"}
        for target, expected in (
                ("src/service.py:predict", r"relative import .*\(service.py:1\); name it as a module: src.service:predict$"),
                ("src/late.py:Model", "; name it as a module: src.late:Model$"),
                ("my-app/shop/api/main.py:f", "; start in /.*/my-app, and name it as a module: shop.api.main:f$"),
                ("src/other.py:f", r"no known parent package \(service.py:1\)$")):
            self.assertRegex(self.enterContext(PlayedNode("", target, files=files)).expect(CRASH)[1].text(), expected)
        self.assertEqual(self.start("", "src.service:predict", files=files).call(0), as_json(1))

    def test_an_exit_and_a_lack_of_memory_are_crashes_of_their_request(self):
        for code, expected in ("sys.exit(3)", "SystemExit: 3"), ("fail(MemoryError())", "MemoryError (model.py:4)"):
            node = self.start(EVALUATOR)
            node.send(request(7, code))
            identifier, body = node.expect(CRASH)
            self.assertIn(expected, body.text())
            self.assertEqual((identifier, node.wait()), (7, 1))

    def test_a_fatal_signal_leaves_the_request_and_a_stack(self):
        for code, fault, number, name in (("1", 1, signal.SIGSEGV, "decode_request"),
                                          ("os.abort()", 0, signal.SIGABRT, "handle")):
            node = self.start(EVALUATOR)
            node.send(request(1, "1"), request(2, code, fault), request(3, "3"))
            self.assertEqual((node.answers(1), node.wait(), node.status()[:2]), ({1: as_json(1)}, -number, (2, 2)))
            self.assertIn(f" in {name}\n", node.status()[2])


if __name__ == "__main__":
    unittest.main()
