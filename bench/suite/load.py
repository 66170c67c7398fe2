"""Sends requests in an open or a closed loop, and turns their times into figures."""
import asyncio
import math
import random
from collections.abc import Awaitable, Callable
from dataclasses import dataclass

from saved_run import Phase

# The shapes of bench/load/arrivals.hpp, as factors of the rate by progress. Here a wave has one period.
PATTERNS: dict[str, Callable[[float], float]] = {
    "constant": lambda progress: 1,
    "ramp-up": lambda progress: 0.1 + 0.9 * progress,
    "spike": lambda progress: 10 if 1 / 3 <= progress < 2 / 3 else 1,
    "wave": lambda progress: 1 + 0.5 * math.sin(2 * math.pi * progress),
}
SATURATION, SERIAL = "16 callers", "one by one"
CALLERS = {SATURATION: 16, SERIAL: 1}
MIN_ANSWERS: dict[float, int] = {50: 1, 90: 10, 95: 20, 99: 100, 99.9: 1000}  # for each percentile
SLICES = 12

# Returns how much of an answer is right, from 0 to 1. It runs after the load, so that it delays no request.
Check = Callable[[], float]
Send = Callable[[], Awaitable[Check]]


class Rejected(Exception):
    """The module has shed a request, or given up at its deadline. Any other exception fails the measure."""


@dataclass
class Sample:
    """Times are seconds since the start of the load."""
    intended: float
    sent: float
    ended: float
    check: Check | None  # None after a rejection

    @property
    def latency(self) -> float:
        return self.ended - self.intended


def arrivals(pattern: str, rate: float, seconds: float, rng: random.Random) -> list[float]:
    """A Poisson process, thinned from the highest rate of any pattern. The first request is at 0."""
    times, elapsed = [0.0], 0.0
    while (elapsed := elapsed + rng.expovariate(10 * rate)) < seconds:
        if rng.uniform(0, 10) < PATTERNS[pattern](elapsed / seconds):
            times.append(elapsed)
    return times


def stopwatch() -> Callable[[], float]:
    now = asyncio.get_running_loop().time
    start = now()
    return lambda: now() - start


async def timed(send: Send, intended: float, clock: Callable[[], float]) -> Sample:
    sent = clock()
    try:
        check: Check | None = await send()
    except Rejected:
        check = None
    return Sample(intended, sent, clock(), check)


async def open_loop(send: Send, times: list[float]) -> list[Sample]:
    """No request waits for an earlier one, and none is left out if the generator falls behind."""
    clock, tasks = stopwatch(), []
    async with asyncio.TaskGroup() as group:
        for intended in times:
            if intended > clock():
                await asyncio.sleep(intended - clock())
            tasks.append(group.create_task(timed(send, intended, clock)))
    return [task.result() for task in tasks]


async def closed_loop(send: Send, callers: int, seconds: float) -> list[Sample]:
    clock = stopwatch()
    samples: list[Sample] = []

    async def call_repeatedly() -> None:
        while not samples or clock() < seconds:
            samples.append(await timed(send, clock(), clock))
    async with asyncio.TaskGroup() as group:
        for _ in range(callers):
            group.create_task(call_repeatedly())
    return samples


def percentile(values: list[float], percent: float) -> float:
    # In floating point, 99.9 % of 1,000 is a little more than 999.
    return sorted(values)[math.ceil(len(values) * round(10 * percent) / 1000) - 1]


def timeline_of(samples: list[Sample], seconds: float, deadline: float) -> list[list[float]]:
    timeline = [[0.0, 0.0, 0.0] for _ in range(SLICES)]
    for sample in samples:
        part = timeline[min(int(SLICES * sample.intended / seconds), SLICES - 1)]
        part[0] += 1
        if sample.check is not None:
            part[1] += sample.latency <= deadline
            part[2] = max(part[2], round(1000 * sample.latency, 3))
    return timeline


def summarize(samples: list[Sample], seconds: float, deadline: float, generator_busy: list[float]) -> Phase:
    """`generator_busy` has the fraction of a core that the sending thread used in each short interval."""
    answers = [sample for sample in samples if sample.check is not None]
    latencies = [each.latency for each in answers]
    # A generator that sends late reads the answer about as late.
    services = [each.latency - 2 * (each.sent - each.intended) for each in answers]
    elapsed = max(seconds, max(sample.ended for sample in samples))
    in_time = sum(latency <= deadline for latency in latencies)
    figures = {"throughput": len(answers) / elapsed, "in_time": 100 * in_time / len(samples)}
    if answers:
        figures["accuracy"] = 100 * sum(each.check() for each in answers if each.check is not None) / len(answers)
    # The upper quartile still sees a spike, which lasts for a third of the time.
    limited = {"throughput", *(f"p{each}" for each in MIN_ANSWERS)} if percentile(generator_busy, 75) > 0.8 else set()
    for percent, min_answers in MIN_ANSWERS.items():
        if len(answers) >= min_answers:
            figures[f"p{percent}"] = 1000 * percentile(latencies, percent)
            if percentile(latencies, percent) > 2 * percentile(services, percent):
                limited.add(f"p{percent}")
    if sum(service <= deadline for service in services) - in_time > (len(samples) - in_time) / 2:
        limited.add("in_time")
    return Phase(len(samples), len(samples) - len(answers), figures, sorted(limited),
                 timeline_of(samples, seconds, deadline))
