"""Workers and a client for the services of a Troupe node. The guide is docs/guides/python.md."""
from .calls import Call, Context, context, worker_number
from .client import Client, Response
from .errors import Error
from .loading import batched, setup, typed
from .metrics import Counter, Gauge, Histogram
from .replies import Reply
from .spans import Span
from .uploads import Upload

__all__ = ["Call", "Client", "Context", "Counter", "Error", "Gauge", "Histogram", "Reply", "Response", "Span", "Upload",
           "batched", "context", "setup", "typed", "worker_number"]
