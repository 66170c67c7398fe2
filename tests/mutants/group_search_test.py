#!/usr/bin/env python3
"""Tests the search for mutants in groups with plays whose failures are known."""
import concurrent.futures
import random
import unittest

from group_search import search


class KnownPlay:
    def __init__(self, name, reached, fails_with):
        self.name, self.reached, self.fails_with, self.runs = name, set(reached), fails_with, 0

    def fails(self, numbers):
        self.runs += 1
        return self.name if self.fails_with(set(numbers)) else None


def noticing(name, reached, noticed):
    return KnownPlay(name, reached, lambda active: active & set(noticed))


def found_by(plays, numbers):
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        return search(plays, set(numbers), pool)


class GroupSearch(unittest.TestCase):
    def test_each_mutant_is_found_by_the_first_play_that_notices_it(self):
        generator = random.Random(5)
        noticed = [generator.sample(range(500), 8) for _ in range(30)]
        plays = [noticing(f"play {index}", range(500), numbers) for index, numbers in enumerate(noticed)]
        expected = {number: f"play {index}" for index, numbers in reversed(list(enumerate(noticed))) for number in numbers}
        self.assertEqual(found_by(plays, range(500)), expected)
        self.assertLess(sum(play.runs for play in plays), 30 * 500 / 3)

    def test_mutants_that_fail_only_together_are_not_found(self):
        plays = [KnownPlay("pair", range(8), lambda active: {2, 5} <= active) for _ in range(6)]
        self.assertEqual(found_by(plays, range(8)), {})

    def test_a_play_tries_only_what_it_reaches(self):
        play = noticing("narrow", {1}, {1, 2})
        self.assertEqual(found_by([play], {1, 2}), {1: "narrow"})
        self.assertEqual(play.runs, 1)


if __name__ == "__main__":
    unittest.main()
