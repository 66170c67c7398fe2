"""troupe.testing, and through it replies and streams of bytes."""
import asyncio
import functools
import itertools
import pathlib
import re
import tempfile
import unittest

import troupe
from troupe import Reply
from troupe.testing import Form, Served


def yielding(*items):
    def handle(request):
        yield from items
    return Served(handle)


class WithoutNode(unittest.TestCase):
    def test_the_example_of_the_guide_passes(self):
        guide = (pathlib.Path(__file__).resolve().parents[3] / "docs/guides/python.md").read_text()
        scope = {"__name__": "example"}
        exec(re.search(r"```python\n(# test_model.py\n.*?)```", guide, re.DOTALL)[1], scope)
        scope["test_a_greeting_has_the_name_of_its_user"]()

    def test_requests_and_results_are_converted_and_rejected_as_by_a_worker(self):
        def handle(count: int, unit):
            return (count, unit) if count else {0}

        served = Served(handle, arguments={"unit": 5}, typed=True)
        self.assertEqual(served.call(2.0), [2, "5"])
        self.assertRaisesRegex(troupe.Error, "^bad_input", served.call, "2")
        self.assertRaisesRegex(troupe.Error, "^deadline_exceeded", served.call, 1, timeout=0)
        with self.assertLogs("troupe"):
            self.assertRaisesRegex(troupe.Error, "^internal: .*cannot be sent", served.call, 0)
        self.assertRaisesRegex(RuntimeError, "only in a worker", troupe.context)

    def test_a_handler_keeps_its_context_over_a_call_to_another_and_takes_no_refusal_for_a_result(self):
        def outer(request):
            return [troupe.context().call(*request), troupe.context().caller, troupe.context().path_parameters]

        served = Served(outer, services={"inner": Served(lambda status: Reply("x", status=status)).send})
        self.assertEqual(served.call(["inner", 201], caller="ann", path_parameters={"id": "é"}), ["x", "ann", {"id": "é"}])
        self.assertRaisesRegex(troupe.Error, "^bad_input: .* status 404: x", served.call, ["inner", 404])
        self.assertRaisesRegex(troupe.Error, "^unavailable: .* no service other", served.call, ["other", 0])

    def test_an_async_handler_calls_async_handlers_and_async_mocks(self):
        class Catalog:
            @troupe.setup
            async def open(self):
                self.loop = asyncio.get_running_loop()

            async def __call__(self, request):
                await asyncio.sleep(0)
                return self.loop is asyncio.get_running_loop()

        async def price(request):
            await asyncio.sleep(0)
            return request + 1

        async def middle(request):
            return troupe.context().call("catalog", request)

        async def front(request):
            task, context = asyncio.current_task(), troupe.context()
            answers = [await context.start_call("middle", request), context.call("price", request)]
            await asyncio.sleep(0)
            return [*answers, task is asyncio.current_task()]

        services = {"middle": Served(middle, services={"catalog": Served(Catalog).call}).call, "price": price}
        self.assertEqual(Served(front, services=services).call(1), [True, 2, True])
        self.assertEqual(Served(lambda request: troupe.context().call("price", request), services=services).call(2), 3)

    def test_an_async_handler_calls_another_instance_of_itself(self):
        async def proxy(request):
            return troupe.context().call("next", request + 1)

        inner = Served(proxy, services={"next": lambda request: request})
        self.assertEqual(Served(proxy, services={"next": inner.call}).call(0), 2)

    def test_two_versions_each_import_their_own_neighbours_also_late(self):
        with tempfile.TemporaryDirectory() as home:
            versions = []
            for number, folder in enumerate((pathlib.Path(home), pathlib.Path(home, "next"))):
                (folder / "taxes").mkdir(parents=True)
                for name in "fees.py", "taxes/rates.py":
                    (folder / name).write_text(f"N = {number}")
                (folder / "till.py").write_text("import fees\ndef f(_):\n from taxes import rates\n return fees.N, rates.N")
                versions.append(Served(f"{folder}/till.py:f"))
            self.assertEqual([each.call(0) for each in versions * 2], [[0, 0], [1, 1]] * 2)

    def test_a_form_and_a_query_arrive_as_texts_and_files(self):
        served = Served(lambda form: {name: getattr(item, "__dict__", item) for name, item in form.items()})
        self.assertEqual(served.call(Form(scan=troupe.Upload(b"1", "image/png", "é.png"), pages=[1, 2])),
                         {"scan": {"content_type": "image/png", "filename": "é.png"}, "pages": ["1", "2"]})
        self.assertEqual([served.call(query, method="GET") for query in ({"n": 4}, None)], [{"n": "4"}, {}])

    def test_each_member_of_a_batch_has_its_value_error_or_reply(self):
        served = Served(troupe.batched(lambda each: [len(each), troupe.Error("bad_input", ""), Reply(status=404)]))
        value, error, reply = served.batch([0, 0, 0])
        self.assertEqual((value, error.code, reply.status), (3, "bad_input", 404))

    def test_a_setup_step_may_have_further_decorators(self):
        steps = []

        class Model:
            first = classmethod(troupe.setup(lambda kind: steps.append(1)))
            second = troupe.setup(staticmethod(lambda: steps.append(2)))
            third = functools.cache(troupe.setup(lambda model: steps.append(3)))

            def __call__(self, request):
                return steps

        self.assertEqual(Served(Model).call(0), [1, 2, 3])

    def test_an_endless_async_stream_is_left_and_its_setup_has_run_in_its_loop(self):
        class Counter:
            @troupe.setup
            async def start(self):
                self.loop = asyncio.get_running_loop()

            async def __call__(self, request):
                for number in itertools.count():
                    yield await self.loop.create_task(asyncio.sleep(0, number))

        self.assertEqual(list(Served(Counter).stream(None, max_chunks=3)), [0, 1, 2])


class Replies(unittest.TestCase):
    def test_a_caller_without_a_stream_gets_all_bytes_with_their_head(self):
        served = yielding(Reply(status=201, headers={"Content-Type": "text/csv", "X-Rows": 2}), "é", b"\xff")
        self.assertEqual(list(served.stream(0)), ["é".encode(), b"\xff"])
        self.assertEqual(vars(served.send(0)),
                         {"body": b"\xc3\xa9\xff", "status": 201, "headers": {"x-rows": "2"}, "content_type": "text/csv"})
        self.assertEqual(yielding(Reply(headers={"a": "b"}), 1, 2).call(0), [1, 2])
        self.assertEqual(yielding(Reply(headers={"a": "b"})).call(0), [])
        self.assertEqual(yielding(Reply({"a": 1})).call(0), {"a": 1})

    def test_a_generator_may_return_its_refusal(self):
        def handle(name):
            if not name:
                return Reply("who?", 404)
            yield name
            return "ignored"

        self.assertEqual(list(Served(handle).stream("Ann")), ["Ann"])
        self.assertRaisesRegex(troupe.Error, "404: who", list, Served(handle).stream(""))

    def test_what_http_cannot_carry_fails_its_request(self):
        self.assertRaisesRegex(ValueError, "one line", Reply, headers={"a": "b\nc: d"})
        for items, expected in (([Reply(status=500)], "raise troupe.Error"), ([Reply(1, status=204)], "no body"),
                                ([Reply(status=204), 1], "whole response"), ([Reply({}), b"1"], "whole response"),
                                ([Reply(headers={"Troupe-Version": 9})], "cannot set"),
                                ([Reply(headers={"a b": 1})], "cannot set"), ([Reply(headers={"a": "b" * 16384})], "16 KiB"),
                                ([Reply(headers={"Access-Control-Allow-Origin": "*"})], "--allow-origin"),
                                ([1, Reply()], "only the first"), ([b"1", 2], "not int"), ([1, b"2"], "type bytes")):
            with self.assertLogs("troupe"):
                self.assertRaisesRegex(troupe.Error, "^internal: .*" + expected, list, yielding(*items).stream(0))


if __name__ == "__main__":
    unittest.main()
