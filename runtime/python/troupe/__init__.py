"""Workers and a client for the services of a Troupe node. The guide is docs/guides/python.md."""
from .calls import Call, Context, context
from .client import Client, Response
from .errors import Error
from .loading import batched
from .spans import Span

__all__ = ["Call", "Client", "Context", "Error", "Response", "Span", "batched", "context"]
