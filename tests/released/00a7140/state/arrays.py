"""A handler and a client with NumPy arrays, written for commit 00a7140. `arrays.py URL` calls the handler."""
import sys

import numpy

import troupe

TYPES = "bool int8 int16 int32 int64 uint8 uint16 uint32 uint64 float16 float32 float64".split()
ARRAYS = {name: numpy.arange(6).reshape(2, 3).astype(name) for name in TYPES} | {
    "text": numpy.array([b"tea", b""], object), "empty": numpy.ones((2, 0)), "scalar": numpy.array(7)}


class Weighted:
    def __init__(self, model):
        self.weights = numpy.load(model)

    def __call__(self, request):
        return request if isinstance(request, dict) else request * self.weights


if __name__ == "__main__":
    with troupe.Client(sys.argv[1]) as client:
        copies = client.call("weighted", ARRAYS)
        for name, array in ARRAYS.items():
            numpy.testing.assert_array_equal(copies[name], array, strict=True)
        response = client.send("weighted", numpy.float32([1, 2]))
        print(response.version, response.value.dtype, response.value.tolist())
