"""The model behind Ray Serve, with batches. Arguments: the port, the workers, the size of a batch, and a folder."""
import importlib
import signal
import sys
from typing import Any

from model import Scorer

ray: Any = importlib.import_module("ray")
serve: Any = importlib.import_module("ray.serve")
port, workers, batch_size = map(int, sys.argv[1:4])


class Batches:
    def __init__(self) -> None:
        self.scorer = Scorer()

    @serve.batch(max_batch_size=batch_size, batch_wait_timeout_s=0.001)  # type: ignore[untyped-decorator]
    async def score(self, requests: list[Any]) -> list[dict[str, int]]:
        return self.scorer.batch(requests)

    async def __call__(self, request: Any) -> Any:
        return await self.score(await request.json())


quiet = {"enable_access_log": False, "log_level": "WARNING"}
ray.init(address="local", num_cpus=workers, include_dashboard=False, object_store_memory=80 << 20, _temp_dir=sys.argv[4])
serve.start(http_options={"host": "127.0.0.1", "port": port}, logging_config=quiet)
deployment = serve.deployment(num_replicas=workers, max_ongoing_requests=2 * batch_size, logging_config=quiet)(Batches)
serve.run(deployment.bind(), route_prefix="/v1/services/scorer")
signal.pause()
