"""The model behind FastAPI. The handler takes FastAPI's fastest way: no thread pool, and no validation."""
import importlib
from typing import Any

from model import Scorer

fastapi: Any = importlib.import_module("fastapi")
app = fastapi.FastAPI()
scorer = Scorer()


async def score(request: Any) -> Any:
    return fastapi.responses.JSONResponse(scorer(await request.json()))


score.__annotations__ = {"request": fastapi.Request}
app.post("/v1/services/scorer")(score)
