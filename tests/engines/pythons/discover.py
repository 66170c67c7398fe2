"""`python -m unittest discover`, with the two methods that a TestCase lacks before Python 3.11."""
import contextlib
import sys
import unittest


def enter(add_cleanup, manager):
    stack = contextlib.ExitStack()
    add_cleanup(stack.close)
    return stack.enter_context(manager)


if __name__ == "__main__":
    if sys.version_info < (3, 11):
        unittest.TestCase.enterContext = lambda test, manager: enter(test.addCleanup, manager)
        unittest.TestCase.enterClassContext = classmethod(lambda kind, manager: enter(kind.addClassCleanup, manager))
    unittest.main(None, argv=[sys.argv[0], "discover", *sys.argv[1:]])
