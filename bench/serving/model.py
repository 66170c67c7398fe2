"""The model that all servers run: a logistic regression of scikit-learn on its images of digits."""
import importlib
import os
from typing import Any

numpy: Any = importlib.import_module("numpy")


class Scorer:
    def __init__(self) -> None:
        self.model = importlib.import_module("sklearn.linear_model").LogisticRegression()
        with numpy.load(os.environ["WEIGHTS"]) as weights:
            self.model.coef_, self.model.intercept_ = weights["coefficients"], weights["intercepts"]
        self.model.classes_ = numpy.arange(10)
        self.pid = os.getpid()

    def __call__(self, request: Any) -> dict[str, int]:
        return self.batch([request])[0]

    def batch(self, requests: list[Any]) -> list[dict[str, int]]:
        digits = self.model.predict(numpy.array([request["x"] for request in requests], dtype=float))
        return [{"digit": digit, "worker": self.pid} for digit in digits.tolist()]
