"""Finds the mutants that a series of plays notices, with far fewer runs than one for each mutant and play.

A mutant that has survived a few plays will most likely survive the next one. So such mutants are switched on together, and
only a group that fails is halved until the failure has one cause (adaptive group testing; Dorfman 1943). A mutant counts as
found only if it makes a play fail alone. So the groups cannot raise the score; two mutants that hide each other can lower it.
"""
import collections
import random

# By the number of plays that the mutants have survived. About half fail in their first play, and few after their fourth.
GROUP_SIZES = (1, 4, 8, 16, 48)


def culprits(fails, group, is_known_to_fail=False):
    """Returns the failure of each mutant of the group that fails alone. `fails(group)` returns a failure or None."""
    if len(group) == 1:
        failure = fails(group)
        return {group[0]: failure} if failure else {}
    if not is_known_to_fail and not fails(group):
        return {}
    first = culprits(fails, group[:len(group) // 2])
    return first | culprits(fails, group[len(group) // 2:], is_known_to_fail=not first)


def groups_of(numbers, survived, shuffle):
    by_size = collections.defaultdict(list)
    for number in sorted(numbers):
        by_size[GROUP_SIZES[min(survived[number], len(GROUP_SIZES) - 1)]].append(number)
    for size, members in by_size.items():
        shuffle(members)  # so that two mutants do not hide each other in every play
        yield from (members[start:start + size] for start in range(0, len(members), size))


def search(plays, numbers, pool):
    """Returns, by the number of each mutant that is found, the failure of the first play that notices it. A play has
    the set `reached` and the function `fails`."""
    found, survived, shuffle = {}, collections.Counter(), random.Random(1).shuffle
    for play in plays:
        candidates = (numbers & play.reached) - found.keys()
        runs = [pool.submit(culprits, play.fails, group) for group in groups_of(candidates, survived, shuffle)]
        for run in runs:
            found |= run.result()
        survived.update(candidates)
    return found
