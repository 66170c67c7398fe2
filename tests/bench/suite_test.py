"""The suite of bench/suite: its loads in virtual time, its verdicts, and a short run of the program $TROUPE."""
import asyncio
import contextlib
import copy
import io
import json
import os
import random
import re
import selectors
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path
from unittest import mock

import load
import main
from measure import Entry
from saved_run import Phase, Result, Run, read, save
from testbed import ROOT


class VirtualTime(selectors.SelectSelector):
    now = 0.0

    def select(self, timeout):
        self.now += timeout
        return []


class Loads(unittest.TestCase):
    def play(self, send):
        """100 requests in a second, with a deadline of 55 ms."""
        self.clock = VirtualTime()
        with contextlib.closing(asyncio.SelectorEventLoop(self.clock)) as loop:
            loop.time = lambda: self.clock.now
            self.samples = loop.run_until_complete(load.open_loop(send, [index / 100 for index in range(100)]))
        return load.summarize(self.samples, 1, 0.055, [0.8])

    def test_a_stall_of_the_module_counts_for_each_request_that_falls_into_it(self):
        async def send():
            await asyncio.sleep(max(0.001, 0.8 - self.clock.now))
            return lambda: 1
        phase = self.play(send)
        self.assertEqual([round(phase.figures[name]) for name in ("p50", "p99", "in_time")], [300, 790, 25])
        self.assertEqual(phase.limited, [])
        self.assertIn("throughput", load.summarize(self.samples, 1, 0.055, generator_busy=[0.1, 0.81, 0.1]).limited)

    def test_the_generator_is_blamed_only_if_it_explains_most_late_answers(self):
        by_module, by_generator = load.Sample(0, 0, 0.1, lambda: 1), load.Sample(0, 0.04, 0.1, lambda: 1)
        self.assertNotIn("in_time", load.summarize([by_module, by_generator], 1, 0.055, [0]).limited)
        self.assertIn("in_time", load.summarize([by_module, by_generator, by_generator], 1, 0.055, [0]).limited)

    def test_a_stall_of_the_generator_omits_nothing_and_is_named(self):
        async def send():
            self.clock.now = max(self.clock.now, 0.8)
            return lambda: 1
        phase = self.play(send)
        self.assertEqual((phase.sent, phase.figures["in_time"], phase.limited),
                         (100, 25, ["in_time", "p50", "p90", "p95", "p99"]))

    def test_a_percentile_needs_an_answer_above_it(self):
        samples = [load.Sample(0, 0, number / 1000, lambda: 1) for number in range(1, 1001)]
        for count, name, expected in (9, "p90", 0), (10, "p90", 9), (999, "p99.9", 0), (1000, "p99.9", 999):
            self.assertAlmostEqual(load.summarize(samples[:count], 1, 1, [0]).figures.get(name, 0), expected)

    def test_a_shed_request_is_neither_in_time_nor_an_answer(self):
        async def send():
            if self.clock.now > 0.185:
                raise load.Rejected()
            return lambda: 0.5
        figures = self.play(send).figures
        self.assertEqual([figures.get(name) for name in ("in_time", "throughput", "accuracy", "p95")], [19, 19, 50, None])

    def test_the_patterns_are_those_of_the_load_generator(self):
        thirds = {"constant": [1, 1, 1], "ramp-up": [0.25, 0.55, 0.85], "spike": [1, 10, 1], "wave": [1.36, 1, 0.64]}
        names = re.findall(r'"(\S+)", load_pattern', (ROOT / "bench/load/arrivals.cpp").read_text())
        self.assertEqual(names, list(load.PATTERNS))
        for name in names:
            seconds = list(map(int, load.arrivals(name, 3000, 3, random.Random(1))))
            for second, factor in enumerate(thirds[name]):
                self.assertAlmostEqual(seconds.count(second) / 3000, factor, delta=0.1 * factor)


def run_with(values, figure="p50", limited=(), **fields):
    phases = [Phase(10, 0, {figure: value}, list(limited), [[10, 9, 1]]) for value in values]
    result = Result("a call", "equal", accuracy=[90] * len(values), loads={"spike": phases})
    run = Run("today", "abc", {"cores": "2"}, 1, len(values), 1, {"store": result})
    for name, value in fields.items():
        setattr(result if hasattr(result, name) else run, name, value)
    return run


class InFolder(unittest.TestCase):
    def setUp(self):
        self.enterContext(contextlib.chdir(self.enterContext(tempfile.TemporaryDirectory())))

    def expect(self, code, text, *arguments):
        output, words = io.StringIO(), ["", *arguments]
        with mock.patch("sys.argv", words), contextlib.redirect_stdout(output), contextlib.redirect_stderr(output):
            self.assertEqual(main.main(), code, output.getvalue())
        self.assertIn(text, output.getvalue())


class Comparisons(InFolder):
    def compare(self, code, text, after, before=run_with([8, 10, 12])):
        save(before, Path("before.json"))
        save(after, Path("after.json"))
        self.expect(code, text, "--show", "after.json", "--compare", "before.json")

    def test_a_change_counts_once_the_nearest_rounds_differ_by_more_than_the_tolerance(self):
        self.compare(0, "0 unclear, 2 same", run_with([9, 12.5, 90]))
        self.compare(0, "within the noise", run_with([15, 20, 20]))
        self.compare(1, "REGRESSION", run_with([15.01, 20, 20]))
        self.compare(0, "1 better", run_with([5, 6, 6]))
        self.compare(0, "2 same", run_with([0.09] * 3), run_with([0.01] * 3))
        self.compare(1, "1 worse", run_with([70] * 3, "throughput"), run_with([100] * 3, "throughput"))

    def test_the_generator_excuses_only_the_worse_side(self):
        self.compare(0, "unclear: the generator", run_with([30] * 3, limited=["p50"]))
        self.compare(1, "1 worse", run_with([30] * 3), run_with([10] * 3, limited=["p50"]))

    def test_under_other_conditions_only_accuracy_is_compared(self):
        for text, fields in {"cores was 2 and is 8": {"machine": {"cores": "8"}}, "--seconds was 1": {"seconds": 2},
                             "fewer than 3": {"rounds": 1}, "since other programs": {"foreign_cores": [1]}}.items():
            self.compare(4, text, run_with([30] * 3, **fields))
            self.compare(1, "1 worse", run_with([30] * 3, accuracy=[89], **fields))

    def test_a_machine_that_has_slowed_by_over_a_tenth_is_no_regression(self):
        before = run_with([10] * 3, reference_ms=[100])
        self.compare(1, "1 worse", run_with([30] * 3, reference_ms=[110]), before)
        self.compare(4, "speed of the machine", run_with([30] * 3, reference_ms=[111]), before)

    def test_other_inputs_are_not_compared(self):
        self.compare(4, "--seed was 1", run_with([30] * 3, accuracy=[60], seed=2))
        self.compare(4, "workload has changed", run_with([30] * 3, workload="two calls"))
        self.compare(4, "lacks them: store", run_with([30] * 3), run_with([1], modules={}))

    def test_texts_of_a_file_stay_text(self):
        self.compare(0, "<script> [2J", run_with([10] * 3, commit="<script>\x1b[2J"))
        self.assertNotIn("<script", Path("after.html").read_text())

    def test_a_file_with_any_value_replaced_is_rejected_or_reported(self):
        def variants(value):
            yield from (None, "", 0, -1, float("nan"), [], {})
            for key in value if isinstance(value, dict) else range(len(value) if isinstance(value, list) else 0):
                for variant in variants(value[key]):
                    changed = copy.copy(value)
                    changed[key] = variant
                    yield changed
        path, run = Path("run.json"), run_with([10] * 3)
        save(run, path)
        self.assertEqual(read(path), run)
        document = json.loads(path.read_text())
        for variant in variants(document):
            path.write_text(json.dumps(variant))
            try:
                damaged = read(path)
            except ValueError as error:
                self.assertIn("run.json: ", str(error))
                continue
            for before, after in (run, damaged), (damaged, run):
                for report in main.text_of, main.page_of:
                    self.assertIn("Modules measured", report(after, main.compare(before, after, 0.25)))
        path.write_text(json.dumps({**document, "version": 2}))
        self.assertRaisesRegex(ValueError, "has version 2", read, path)


class Runs(InFolder):
    SHORT = ["--rounds=1", "--seconds=0.05", "--save=run.json"]

    def test_each_module_has_an_entry_with_a_rate_or_a_reason_or_is_named_as_not_measured(self):
        names = set(re.search(r"set\(troupe_components ([^)]+)", (ROOT / "cmake/components.cmake").read_text())[1].split())
        self.assertIn("runtime", names)
        self.assertEqual(names - set(main.ENTRIES), set(main.NOT_MEASURED),
                         "see 'Adding a module' in docs/guides/benchmark-suite.md")
        for name, entry in main.ENTRIES.items():
            self.assertNotEqual(bool(entry.rate), bool(entry.no_patterns), name)

    def test_the_list_and_the_guide_say_what_is_not_measured(self):
        guide = (ROOT / "docs/guides/benchmark-suite.md").read_text()
        for name, instead in main.NOT_MEASURED.items():
            self.expect(0, f"{name:16}not measured by the suite: {instead}", "--list")
            self.assertIn(f"| `{name}` | {instead} |", guide)

    def test_a_wrong_answer_or_an_error_fails_its_module_and_the_others_go_on(self):
        def entry(score):
            async def call(number, deadline):
                await asyncio.sleep(0.001)
                value = score(number)
                return lambda: value
            return Entry(mock.AsyncMock(return_value=call), "", "", 10, rate=10, cases=1)
        entries = {"wrong": entry(lambda number: number != 1), "broken": entry(lambda number: 1 / (1 - number)),
                   "sound": entry(lambda number: 1)}
        with mock.patch("main.ENTRIES", entries):
            self.expect(3, "1 of 3.\nFAILED: wrong: wrong answers under the load 'constant'\nFAILED: broken: Zero",
                        *self.SHORT)

    def test_a_missing_program_fails(self):
        self.expect(3, "FAILED: store: there is no", "--only=store", "--programs=.", *self.SHORT)

    def test_real_programs_are_measured_saved_and_compared(self):
        subprocess.run([sys.executable, "-B", main.__file__, "--only=detection,program", *self.SHORT,
                        "--programs", Path(os.environ["TROUPE"]).parent], check=True, stdout=subprocess.DEVNULL)
        modules = read(Path("run.json")).modules
        self.assertEqual([(len(each.loads), each.accuracy) for each in modules.values()], [(5, [100]), (1, [100])])
        for phases in modules["detection"].loads["constant"], modules["program"].loads[load.SERIAL]:
            for name in "throughput", "p50", "cpu", "memory":
                self.assertGreater(phases[0].figures[name], 0)
        self.expect(4, "2 same", "--show=run.json", "--compare=run.json")


if __name__ == "__main__":
    unittest.main()
