"""The error of a call, on both of its sides."""
from __future__ import annotations

# The names in <troupe/error.hpp>.
CODES = frozenset("""crashed poisoned deadline_exceeded overloaded rate_limited unavailable stopping cancelled bad_input
    too_large bad_config statistics_failed grammar_failed parser_failed classifier_failed validator_failed fenced
    internal""".split())


class Error(Exception):
    """A call has failed. A handler raises it to choose what its caller gets.

    `code` is for programs, such as "bad_input" or "overloaded", and `reason` is for people. The same request may
    succeed after `retry_after` seconds; 0 means unknown. `may_have_run` is false only if no handler has begun the call, and
    none will.
    """

    may_have_run = True
    _cause = b""  # The node has named it, and gets it back if the handler passes this error on.

    def __init__(self, code: str, reason: str, retry_after: float = 0) -> None:
        super().__init__(code, reason, retry_after)
        self.code = code
        self.reason = str(reason)
        self.retry_after = max(0.0, float(retry_after))

    def __str__(self) -> str:
        return f"{self.code}: {self.reason}"


def code_of(error: BaseException) -> str:
    """The code under which the node learns of an exception."""
    return error.code if isinstance(error, Error) and error.code in CODES else "internal"
