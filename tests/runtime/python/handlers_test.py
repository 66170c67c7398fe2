"""Types, uploads, streams and concurrency of handlers, without a real node."""
from __future__ import annotations

import array
import dataclasses
import datetime
import enum
import json
import random
import signal
import socket
import struct
import sys
import time
import unittest
from typing import Any, Literal, Optional, Union

import troupe
from played_node import (CALL, CANCEL, CHUNK, CRASH, CREDIT, HELLO, RESPONSE, PlayedNode, TestCase, as_json, batch, frame,
                         request, sized)
from troupe import payload
from troupe.uploads import Form, read_upload
from troupe.validation import read_annotations

try:
    import pydantic
except ModuleNotFoundError:
    pydantic = None

MULTIPART = 'multipart/form-data; boundary="b"'
# The first %s is what the plain wrapper returns, and the second the decorated handler.
DECORATED = """
import asyncio, functools, troupe
async def collect(items): return [item async for item in items]
def decorate(function):
    @functools.wraps(function)
    def wrapper(*arguments):
        return "refused" if arguments[-1] is None else %s
    return wrapper
%s
"""


class Size(enum.Enum):
    SMALL = "s"


@dataclasses.dataclass
class Order:
    quantity: int
    parts: list[Order] = dataclasses.field(default_factory=list)
    prices: Optional[dict[str, float]] = None
    size: Union[Size, Literal[1]] = 1
    due: Optional[tuple[datetime.date, bool]] = None

    def __post_init__(self):
        if self.quantity < 0:
            raise ValueError("it is negative")


def rules_of(annotation):
    def handle(request):
        pass
    handle.__annotations__ = {"request": annotation, "return": annotation}
    return read_annotations(handle, None, False)


def form(*parts):
    return b"".join(b"--b\r\nContent-Disposition: form-data; %b\r\n\r\n%b\r\n" % part for part in parts) + b"--b--\r\n"


class Types(TestCase):
    def test_a_request_becomes_its_dataclass_and_that_becomes_json_again(self):
        convert, schemas = rules_of(Order)
        order = convert({"quantity": 2.0, "parts": [{"quantity": 1}], "prices": {"a": 3}, "size": "s", "unknown": 0,
                         "due": ["2024-02-29", True]})
        self.assertEqual(repr(order), repr(Order(2, [Order(1)], {"a": 3.0}, Size.SMALL, (datetime.date(2024, 2, 29), True))))
        self.assertEqual(convert(json.loads(payload.to_json(order))), order)
        schema = schemas["request"]["$defs"]["Order"]
        self.assertEqual((schema["required"], schema["properties"]["parts"]),
                         (["quantity"], {"type": "array", "items": {"$ref": "#/$defs/Order"}}))

    def test_a_mismatch_names_its_field(self):
        convert, _ = rules_of(Order)
        endless = {"quantity": 1}
        endless["parts"] = [endless]
        for members, expected in (({"quantity": True}, 'field "quantity": expected a whole number'),
                                  ({"quantity": 1.5}, 'field "quantity": expected a whole number'),
                                  ({"quantity": -1}, "the request: it is negative"),
                                  ({"parts": [{"quantity": 1}, {}]}, 'field "parts[1].quantity": it is missing'),
                                  ({"prices": {"a": 10**400}}, 'field "prices.a": expected a number'),
                                  ({"prices": []}, 'field "prices": expected an object or null'),
                                  ({"size": True}, 'field "size": expected one of ["s"] or one of [1]'),
                                  ({"due": ["2023-02-29", True]}, 'field "due[0]": expected a date'),
                                  (endless, "the request is nested too deep")):
            with self.assertRaises(troupe.Error) as caught:
                convert({"quantity": 1, **members})
            self.assertEqual(str(caught.exception), "bad_input: " + expected)
        self.assertRaisesRegex(TypeError, "cannot be checked against <class 'complex'>", rules_of, list[complex])

    def test_the_texts_of_a_form_become_the_types_of_their_fields(self):
        scan = dataclasses.make_dataclass("Scan", [("pages", list[troupe.Upload]), ("dpi", int), ("title", str)])
        fields = read_upload(form((b"name=pages; filename=a", b"1"), (b"name=dpi", b"2"), (b"name=title", b"3")), MULTIPART)
        self.assertEqual(rules_of(scan)[0](fields), scan([b"1"], 2, "3"))

    def test_a_form_may_spell_and_leave_blank_its_fields_as_browsers_and_requests_do(self):
        fields = {"sharp": (bool, False), "dpi": (int, 300), "zoom": (float, 1.0), "title": (Optional[str], None),
                  "cover": (Optional[troupe.Upload], None), "sides": (Optional[list[bool]], None),
                  "bits": (Literal[1, 8], 1)}
        kinds = [dataclasses.make_dataclass("Scan", [(name, *rest) for name, rest in fields.items()])]
        for kind in kinds + ([pydantic.create_model("Scan", **fields)] if pydantic else []):
            def read(name, text, suffix=b""):
                content = form((b"name=" + name.encode() + suffix, text))
                return getattr(rules_of(kind)[0](read_upload(content, MULTIPART)), name)

            self.assertEqual([read("sharp", text) for text in b"True on 1 False off 0".split()], [True] * 3 + [False] * 3)
            self.assertEqual([read("dpi", b"096"), read("zoom", b"-.25"), read("sides", b"on")], [96, -0.25, [True]])
            self.assertEqual([read(name, b"") for name in fields], [False, 300, 1.0, "", None, None, 1])
            self.assertEqual(read("bits", b"8"), 8)
            self.assertEqual([read("cover", b"", b'; filename="%b"' % name) for name in (b"", b"a")], [None, b""])
            for wrong in ("sharp", b"maybe"), ("dpi", b"on"), ("dpi", b"1.5"), ("bits", b"2"), ("bits", b"x"):
                self.assertRaisesRegex(troupe.Error, f'field "{wrong[0]}"', read, *wrong)

    def test_a_blank_field_without_a_default_is_none_if_its_type_allows_that(self):
        convert, _ = rules_of(dataclasses.make_dataclass("Range", [("low", float), ("high", Optional[int])]))
        self.assertIsNone(convert(Form(low="1", high="")).high)
        for low in "", "nan", "inf":
            self.assertRaisesRegex(troupe.Error, 'field "low": expected a number', convert, Form(low=low, high="1"))

    def test_a_file_that_was_not_chosen_stays_empty_if_it_cannot_be_none(self):
        convert, _ = rules_of(dataclasses.make_dataclass("Card", [("front", bytes), ("back", Optional[bytes])]))
        card = convert(Form(front=troupe.Upload(b""), back=troupe.Upload(b"")))
        self.assertEqual((card.front, card.back), (b"", None))

    def test_a_time_may_have_any_decimals_and_any_form_of_offset(self):
        convert, _ = rules_of(datetime.datetime)
        for text in "T08:00:00.500000999Z", "t08:00:00.5z", "T10:00:00.50+0200", " 07:00:00,5-01":
            self.assertEqual(convert("2024-05-06" + text),
                             datetime.datetime(2024, 5, 6, 8, 0, 0, 500000, datetime.timezone.utc))

    @unittest.skipUnless(pydantic, "pydantic is optional")
    def test_a_model_of_pydantic_checks_and_describes_itself(self):
        line = pydantic.create_model("Line", count=(int, pydantic.Field(gt=0, alias="n")))
        convert, schemas = rules_of(pydantic.create_model("Basket", lines=(list[line], ...)))
        self.assertEqual(payload.to_json(convert({"lines": [{"n": "2"}]})), b'{"lines":[{"n":2}]}')
        self.assertRaisesRegex(troupe.Error, r'field "lines\[0\].n": .*greater than 0', convert, {"lines": [{"n": 0}]})
        self.assertEqual(schemas["request"]["properties"]["lines"]["items"], {"$ref": "#/$defs/Line"})
        self.assertEqual(schemas["response"]["$defs"]["Line"]["required"], ["n"])

    @unittest.skipUnless(pydantic, "pydantic is optional")
    def test_a_model_of_pydantic_takes_files_and_one_field_of_a_form_for_a_list(self):
        convert, _ = rules_of(pydantic.create_model(
            "Scan", pages=(list[troupe.Upload], ...), tags=(Optional[list[str]], None), dpi=(int, 1)))
        page = b"name=pages; filename=a", b"1"
        scan = convert(read_upload(form(page, (b"name=tags", b"xy"), (b"name=dpi", b"2")), MULTIPART))
        self.assertEqual((scan.pages, scan.pages[0].filename, scan.tags, scan.dpi), ([b"1"], "a", ["xy"], 2))
        self.assertEqual(convert(read_upload(form(page, page), MULTIPART)).pages, [b"1", b"1"])
        self.assertRaisesRegex(troupe.Error, "expected a file", convert, {"pages": ["text"]})
        self.assertRaisesRegex(troupe.Error, 'field "tags"', convert, {"pages": [], "tags": "xy"})

    @unittest.skipUnless(pydantic, "pydantic is optional")
    def test_a_returned_model_of_pydantic_may_hold_arrays(self):
        result = pydantic.create_model("Result", scores=(Any, ...))(scores=array.array("f", [0.5]))
        self.assertEqual(payload.to_json(result), b'{"scores":[0.5]}')

    @unittest.skipUnless(hasattr(pydantic, "TypeAdapter"), "strict models need pydantic 2")
    def test_a_strict_model_takes_a_text_for_a_time_but_not_for_a_number(self):
        convert, _ = rules_of(pydantic.create_model(
            "Visit", __config__={"strict": True}, at=(datetime.datetime, ...), count=(int, 1)))
        self.assertEqual(convert({"at": "2024-01-01T00:00:00Z"}).at.year, 2024)
        self.assertRaisesRegex(troupe.Error, 'field "count"', convert, {"at": "2024-01-01T00:00:00Z", "count": "2"})


class Uploads(TestCase):
    def test_a_form_keeps_the_bytes_of_its_files_and_lists_repeated_names(self):
        content = b"\r\n\r\n\xff--b\n--b\r\n"
        fields = read_upload(form(('name="f"; filename="é;.png"\r\ncontent-type: image/png'.encode(), content),
                                  (b"name=t", "é".encode()), (b"name=t", b"")), MULTIPART)
        self.assertEqual((fields, fields["f"].filename, fields["f"].content_type),
                         ({"f": content, "t": ["é", ""]}, "é;.png", "image/png"))
        self.assertEqual(read_upload(b"a=%C3%A9+x&b=", "application/x-www-form-urlencoded"), {"a": "é x", "b": ""})

    def test_a_form_has_1000_fields_at_most_and_its_defects_are_named(self):
        part = b"name=a", b"1"
        self.assertEqual(len(read_upload(form(*[part] * 1000), MULTIPART)["a"]), 1000)
        self.assertRaisesRegex(troupe.Error, "too_large", read_upload, form(*[part] * 1001), MULTIPART)
        self.assertRaisesRegex(ValueError, "no boundary", read_upload, form(part), "multipart/form-data")
        for content, expected in ((form(part)[:-4], "cut off"), (b"", "cut off"), (form(part, (b"x=y", b"")), "part 2 "),
                                  (form((b"name=a", b"\xff")), "no UTF-8"), (form((b"a" * 2048, b"")), "2048 bytes")):
            self.assertRaisesRegex(ValueError, expected, read_upload, content, MULTIPART)

    def test_a_damaged_form_raises_nothing_but_value_error(self):
        rng = random.Random(1)
        rejected = 0
        for _ in range(1000):
            damaged = bytearray(form((b"name*0=a; name*1=b; filename*=utf-8''%C3%A9", b"x")))
            damaged[rng.randrange(len(damaged))] = rng.choice(b"\0\r\n \"'*;=%\xff")
            try:
                read_upload(bytes(damaged), MULTIPART)
            except ValueError:
                rejected += 1
        self.assertGreater(rejected, 100)


class Workers(TestCase):
    def start(self, source, expected_flags, **settings):
        node = self.enterContext(PlayedNode(source, **settings))
        _, hello = node.expect(HELLO)
        self.assertEqual([hello.take("I"), hello.text(), hello.text(), hello.take("B")][3], expected_flags)
        return node

    def test_annotations_count_only_on_request_and_fail_one_member_of_a_batch(self):
        source = "import troupe\n@troupe.batched\ndef handle(requests: list[float]): return requests"
        self.assertEqual(self.start(source, 1).call("a"), as_json("a"))
        node = self.start(source, 1, options="typed")
        node.send(batch(1, "a"))
        self.assertEqual(node.answers(2), {1: as_json(1.0), 2: "bad_input: the request: expected a number"})

    def test_a_generator_sends_no_more_than_its_credit_and_is_closed_when_its_reader_leaves(self):
        source = ("def handle(count):\n  try:\n    for n in range(count): yield 6 // (3 - n) * 'x'\n"
                  "  finally: print('closed')")
        for prefix, flags in ("", 2), ("async ", 6):
            node = self.start(prefix + source, flags)
            self.assertEqual((node.call(2), node.call(0)), (as_json(["xx", "xxx"]), as_json([])))
            node.send(request(2, 3, credit=1))
            self.assertEqual(node.expect(CHUNK)[1].sized(), as_json("xx"))
            node.send(frame(CREDIT, 2, struct.pack("<I", 1)))
            self.assertEqual(node.expect(CHUNK)[1].sized(), as_json("xxx"))
            node.send(frame(CANCEL, 2))
            self.assertRegex(node.answers(1)[2], "^cancelled")
            self.assertEqual(node.output.read_text(), "closed\n" * 3)
            node.send(frame(CREDIT, 2, struct.pack("<I", 1)), request(3, 4, credit=9))
            self.assertEqual([node.expect(CHUNK)[0] for _ in range(3)], [3] * 3)
            self.assertRegex(node.answers(1)[3], "^internal: ZeroDivisionError")
            node.send(request(4, 0, credit=1), request(5, 1, credit=0, deadline=time.monotonic_ns() + 10**8))
            self.assertEqual({key: answer[:8] for key, answer in node.answers(2).items()}, {4: b"", 5: "deadline"})

    def test_an_async_generator_runs_in_the_event_loop_that_its_constructor_has_got(self):
        node = self.start("""
            import asyncio
            class handle:
                def __init__(self): self.engine = asyncio.get_event_loop().create_task(asyncio.sleep(0, "ready"))
                async def __call__(self, request): yield await self.engine
            """, 6)
        self.assertEqual(node.call(0), as_json(["ready"]))

    def test_a_constructor_may_keep_the_loop_of_its_calls_or_run_a_loop_itself(self):
        source = """
            import asyncio
            runs = []
            class handle:
                def __init__(self): runs.append(1); self.loop = asyncio.%s
                async def __call__(self, request): return [self.loop is asyncio.get_running_loop(), len(runs)]
            """
        for code, expected in (("get_event_loop(); asyncio.run(asyncio.sleep(0))", [True, 1]),
                               ("get_event_loop(); self.loop.run_until_complete(asyncio.sleep(0))", [True, 1]),
                               ("get_event_loop(); self.loop.close()", [False, 1]), ("get_running_loop()", [True, 2])):
            for options, flags in ("", 0), ("concurrent", 4):
                self.assertEqual(self.start(source % code, flags, options=options).call(0), as_json(expected), code)

    def test_only_marked_setup_steps_run_in_their_order_and_a_failure_stops_the_start(self):
        source = """
            import asyncio, troupe
            loops = {}
            @troupe.setup
            async def first(): loops["module"] = asyncio.get_running_loop()
            class Base:
                @troupe.setup
                def second(self): loops["base"] = asyncio.get_running_loop()
            class handle(Base):
                def setup(self): raise KeyError
                @troupe.setup
                async def last(self): loops["own"] = %s
                async def __call__(self, request): return [key for key in loops if loops[key] is asyncio.get_running_loop()]
            """
        self.assertEqual(self.start(source % "asyncio.get_running_loop()", 0).call(0), as_json(["module", "base", "own"]))
        self.assertIn("loaded: ZeroDivisionError", self.enterContext(PlayedNode(source % "1 / 0")).expect(CRASH)[1].text())

    def test_a_background_task_goes_on_between_requests_and_its_call_swallows_none(self):
        node = self.start("""
            import asyncio, troupe
            seen = []
            async def refresh():
                for _ in range(9): await asyncio.sleep(0)
                seen.append(troupe.context().call("prices", 0))
            @troupe.setup
            def start(): seen.append(asyncio.create_task(refresh()))
            async def handle(request): return seen[1:]
            """, 0)
        node.send(request(1, 0), frame(RESPONSE, node.expect(CALL)[0], sized(as_json(7))))
        self.assertEqual(node.answers(1), {1: as_json([7])})
        node.socket.shutdown(socket.SHUT_WR)
        self.assertEqual((node.wait(), node.output.read_text()), (0, ""))

    def test_a_background_task_gets_turns_while_requests_to_a_plain_function_keep_waiting(self):
        node = self.start("""
            import asyncio, time, troupe
            seen = []
            @troupe.setup
            def start(): seen.append(asyncio.get_running_loop())
            def handle(request): seen[0].call_soon(seen.append, request); time.sleep(0.002); return seen[1:]
            """, 0)
        node.send(request(1, "a"), request(2, "b"))
        self.assertEqual(node.answers(2), {1: as_json([]), 2: as_json(["a"])})

    def test_an_annotation_may_name_what_only_a_type_checker_knows(self):
        prefix = "" if sys.version_info >= (3, 14) else "from __future__ import annotations\n"
        self.assertEqual(self.start(prefix + "def handle(request: Frame) -> Frame: return 1", 0).call(0), as_json(1))

    def test_an_endless_generator_fails_a_caller_that_reads_no_stream(self):
        node = self.start("def handle(request):\n  while True: yield 1", 2, max_bytes=1024)
        self.assertRegex(node.call(0), "^too_large: the list")

    def test_concurrent_requests_have_their_own_context_calls_and_cancellation(self):
        node = self.start("""
            import asyncio, logging, troupe
            async def ask():
                return [await troupe.context().start_call("other", 0), troupe.context().trace_headers()["traceparent"][-4]]
            async def handle(blocks):
                logging.info("begun")
                return troupe.context().call("other", 0) if blocks else await asyncio.create_task(ask())
            """, 4, options="concurrent")
        node.send(*[request(number, False, span=number) for number in (1, 2, 3)])
        calls = [node.expect(CALL)[0] for _ in range(3)]
        self.assertEqual(node.logs[0][2], (77, 5, 6))
        node.send(frame(RESPONSE, calls[1], sized(as_json("b"))))
        self.assertEqual(node.answers(1), {2: as_json(["b", "2"])})
        node.send(frame(CANCEL, 3))
        self.assertEqual((node.expect(CANCEL)[0], node.answers(1)[3][:9]), (calls[2], "cancelled"))
        node.send(request(4, True))  # What a blocking call reads from the socket is not lost.
        node.send(frame(RESPONSE, calls[0], sized(as_json("a"))), request(5, False), frame(CANCEL, 5),
                  frame(RESPONSE, node.expect(CALL)[0], sized(as_json("d"))))
        answers = node.answers(3)
        self.assertEqual([answers[1], answers[4], answers[5][:9]], [as_json(["a", "1"]), as_json("d"), "cancelled"])
        node.socket.shutdown(socket.SHUT_WR)
        self.assertEqual((node.wait(), node.status(), node.output.read_text()), (0, (0, 5, ""), ""))

    def test_a_crash_among_concurrent_requests_is_blamed_on_the_one_whose_task_runs(self):
        source = ("import asyncio, os, sys\nasync def run(code): await eval(code)\n"
                  "async def handle(code): await asyncio.gather(run(code))")
        for code, exit_code in ("os.abort()", -signal.SIGABRT), ("sys.exit()", 1), ("bytes(1 << 62)", 1):
            node = self.start(source, 4, options="concurrent")
            node.send(request(1, "asyncio.sleep(99)"), request(2, code), request(3, "asyncio.sleep(99)"))
            self.assertEqual((node.wait(), node.status()[:2]), (exit_code, (2, 3)), code)

    def test_what_a_plain_decorator_returns_for_an_async_handler_is_awaited_if_it_can_be(self):
        for result in "function(*arguments)", "asyncio.ensure_future(function(*arguments))":
            source = DECORATED % (result, "@decorate\n@decorate\nasync def handle(x): return await asyncio.sleep(0, 6 // x)")
            for options, flags in ("", 0), ("concurrent", 4):
                node = self.start(source, flags, options=options)
                self.assertEqual([node.call(None), node.call(2)], [as_json("refused"), as_json(3)])
                self.assertRegex(node.call(0), "^internal: ZeroDivisionError")

    def test_a_coroutine_is_also_awaited_for_a_batch_and_without_functools_wraps(self):
        source = DECORATED % ("function(*arguments)", "@troupe.batched\n@decorate\nasync def handle(x): return x")
        node = self.start(source, 1)
        node.send(batch(7, 8))
        self.assertEqual(node.answers(2), {1: as_json(7), 2: as_json(8)})
        self.assertEqual(self.start("import asyncio\nhandle = lambda x: asyncio.sleep(0, x)", 0).call(7), as_json(7))

    def test_a_decorated_method_shares_the_loop_of_its_constructor_and_its_tasks_go_on_between_requests(self):
        node = self.start(DECORATED % ("function(*arguments)", """class handle:
            def __init__(self): self.loop = asyncio.get_running_loop()
            @decorate
            async def __call__(self, request):
                self.loop.call_later(0.01, troupe.context().start_call, "later", 0)
                return self.loop is asyncio.get_running_loop()"""), 0)
        node.send(request(1, 0))
        frames = {kind: body for kind, _, body in (node.read(), node.read())}
        self.assertEqual((frames[RESPONSE].sized(), frames[CALL].text()), (as_json(True), "later"))

    def test_a_plain_decorator_may_run_the_async_handler_itself(self):
        closing = ("[asyncio.get_event_loop().run_until_complete(function(*arguments)), asyncio.get_event_loop().close(), "
                   "asyncio.set_event_loop(asyncio.new_event_loop())][0]")
        for result, body, flags in (("asyncio.run(function(*arguments))", "return [x]", 0), (closing, "return [x]", 0),
                                    ("asyncio.run(collect(function(*arguments)))", "yield x", 0)):
            node = self.start(DECORATED % (result, f"@decorate\nasync def handle(x): {body}"), flags)
            self.assertEqual([node.call(1), node.call(2)], [as_json([1]), as_json([2])])

    def test_concurrency_needs_an_async_handler(self):
        node = self.enterContext(PlayedNode("def handle(request): pass", options="concurrent"))
        self.assertIn("handle must be an `async def`", node.expect(CRASH)[1].text())

    def test_an_exception_is_only_in_the_log_unless_the_node_asks_for_it(self):
        node = self.enterContext(PlayedNode("def handle(request): raise OSError('secret')", shows_exceptions=False))
        node.expect(HELLO)
        self.assertNotIn("secret", str(node.call(0)))
        self.assertIn("secret", node.logs[0][3]["traceback"])

    def test_a_huge_exception_keeps_its_position_and_its_frames(self):
        node = self.enterContext(PlayedNode("raise OSError('x' * 1_000_000)"))
        self.assertRegex(node.expect(CRASH)[1].text(), r"x \[\.\.\.\] x+ \(\w+\.py:\d+\)$")
        self.assertIn("raise OSError", node.logs[0][3]["traceback"])


class Metrics(TestCase):
    def test_they_check_their_arguments_also_outside_of_a_worker(self):
        counter = troupe.Counter("rows_total")
        counter.inc(2, table="a")
        for wrong in (lambda: counter.inc(-1), lambda: counter.inc(service="a"), lambda: troupe.Gauge("troupe_x"),
                      lambda: troupe.Gauge("a-b"), lambda: troupe.Histogram("h", buckets=[1, 1])):
            self.assertRaises(ValueError, wrong)


if __name__ == "__main__":
    unittest.main(verbosity=2)
