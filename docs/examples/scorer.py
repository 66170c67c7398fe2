"""The smallest model: `troupe serve docs/examples/scorer.py:Scorer` answers POST /v1/services/scorer."""


class Scorer:
    def __call__(self, request: dict[str, list[float]]) -> dict[str, float]:
        return {"score": sum(request["x"])}
