"""Passes the records of `logging` to the log of the node."""
from __future__ import annotations

import logging
import struct
import sys
import traceback

from .calls import running, task_context
from .channel import LOG, U32, Channel, Closed, frame, shortened, text

# In `extra`, the request whose trace gets the traceback of the record.
FAILED_REQUEST = "troupe_failed_request"

_LEVELS = (1, logging.DEBUG, logging.INFO, logging.WARNING, logging.ERROR, logging.CRITICAL + 1)  # by those of the node
_STANDARD_KEYS = frozenset(vars(logging.makeLogRecord({}))) | {"message", "asctime", FAILED_REQUEST}
_MAX_EXTRAS = 16


class NodeHandler(logging.Handler):
    """A record becomes the event `python_log`, with the ids of the running request and its `extra` as fields."""

    def __init__(self, channel: Channel) -> None:
        super().__init__(_LEVELS[channel.log_level])
        self._channel = channel

    def emit(self, record: logging.LogRecord) -> None:
        try:
            if self._channel.is_forked:
                print(self.format(record), file=sys.stderr)
            else:
                self._channel.send(frame(LOG, getattr(record, FAILED_REQUEST, 0), _body(record)))
        except (Exception, Closed):
            self.handleError(record)


def _body(record: logging.LogRecord) -> bytes:
    fields = [text("logger") + text(record.name, 256), text("text") + text(record.getMessage())]
    if record.exc_info:
        # A long message must not push the frames out.
        parts = traceback.format_exception(*record.exc_info)
        fields.append(text("traceback") + text("".join(shortened(part, 4000) for part in parts).rstrip()[-8000:], 32000))
    extras = [(key, value) for key, value in vars(record).items() if key not in _STANDARD_KEYS]
    fields += [text(str(key), 64) + text(str(value), 1024) for key, value in extras[:_MAX_EXTRAS]]
    level = sum(record.levelno >= threshold for threshold in _LEVELS[1:5])
    context = task_context.get()
    requests = running.requests if context is None else context._requests
    ids = requests[0][1][8:32] if requests else bytes(24)  # of the request and its trace
    return b"".join((struct.pack("<B", level), text("python_log"), ids, U32.pack(len(fields)), *fields))


def forward_logs(channel: Channel) -> None:
    handler = NodeHandler(channel)
    logging.root.addHandler(handler)
    logging.root.setLevel(handler.level)
