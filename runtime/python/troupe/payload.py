"""Python values as the Protobuf message troupe.serving.Payload: JSON, bytes, or named tensors. Nothing is pickled.

NumPy is imported only when a tensor comes or goes.
"""
from __future__ import annotations

import enum
import importlib
import json
import math
import types
from typing import Any, Iterator, NoReturn

from .uploads import read_upload

TYPE = "troupe.serving.Payload"

# The tags of Payload and of Tensor: the number of a field, and 2 for "has a length".
JSON, DATA, TENSOR, _HEADER, _CONTENT_TYPE = 0x0A, 0x12, 0x1A, 0x22, 0x2A
_NAME, _DATATYPE, _SHAPE, _UNPACKED_SHAPE, _ELEMENTS = 0x0A, 0x12, 0x1A, 0x18, 0x22
_HEADER_VALUE = 0x12

_DTYPES = {"BOOL": "|b1", "INT8": "|i1", "INT16": "<i2", "INT32": "<i4", "INT64": "<i8", "UINT8": "|u1", "UINT16": "<u2",
           "UINT32": "<u4", "UINT64": "<u8", "FP16": "<f2", "FP32": "<f4", "FP64": "<f8"}
_DATATYPES = {dtype[1:]: datatype for datatype, dtype in _DTYPES.items()}
_MAX_DIMENSIONS = 32


class Encoded(bytes):
    """A whole payload, which `encode` leaves as it is."""

    @staticmethod
    def of_json(text: bytes) -> Encoded:
        return Encoded(_field(JSON, text))


def _reject_constant(name: str) -> NoReturn:
    raise ValueError(f"{name} is not a number of JSON")


def _as_json(value: Any) -> Any:
    return value.tolist() if hasattr(value, "tolist") else _object_as_json(value)


def _member_as_json(model: Any, value: Any) -> Any:
    try:
        return model.__json_encoder__(value)
    except TypeError:
        return _as_json(value)


def _object_as_json(value: Any) -> Any:
    import dataclasses  # A handler with such values has loaded these already.
    import datetime
    import uuid
    kind = type(value)
    if hasattr(kind, "__pydantic_serializer__"):
        return kind.__pydantic_serializer__.to_python(value, mode="json", by_alias=True, fallback=_as_json)
    if hasattr(kind, "parse_obj"):  # version 1 of pydantic
        return json.loads(value.json(by_alias=True, encoder=lambda item: _member_as_json(value, item)))
    if dataclasses.is_dataclass(kind):
        return {field.name: getattr(value, field.name) for field in dataclasses.fields(value)}
    if isinstance(value, enum.Enum):
        return value.value
    if isinstance(value, (datetime.date, uuid.UUID)):
        return value.isoformat() if isinstance(value, datetime.date) else str(value)
    if isinstance(value, (types.GeneratorType, types.AsyncGeneratorType)):
        raise TypeError("a generator is no JSON; to stream, the handler itself must yield")
    raise TypeError(f"a value of the type {kind.__name__} is neither JSON nor an array; convert it first")


_parse = json.JSONDecoder(parse_constant=_reject_constant).decode
_format = json.JSONEncoder(separators=(",", ":"), allow_nan=False, check_circular=False, default=_as_json).encode


def from_json(text: bytes) -> Any:
    try:
        return _parse(text.decode())
    except ValueError as error:
        raise ValueError(f"the JSON is invalid: {error}") from None
    except RecursionError:
        raise ValueError("the JSON is nested too deep") from None


def to_json(value: Any) -> bytes:
    return _format(value).encode()


def decode(payload: bytes, is_request: bool = True) -> tuple[Any, bool]:
    """Returns the value, and whether it came as tensors. Raises ValueError if the payload is invalid."""
    if payload and payload[0] == JSON:
        size, offset = _read_varint(payload, 1)
        if offset + size == len(payload):
            return from_json(payload[offset:]), False
    all_fields = list(_fields(memoryview(payload)))
    fields = [field for field in all_fields if field[0] in (JSON, DATA, TENSOR)]
    if not fields:
        return None, False
    if all(tag == TENSOR for tag, _ in fields):
        arrays = dict(_read_tensor(content) for _, content in fields)
        if len(arrays) < len(fields):
            raise ValueError("two tensors have the same name")
        return arrays[""] if list(arrays) == [""] else arrays, True
    if len(fields) > 1:
        raise ValueError("a payload has one of JSON, bytes and tensors, but this one has several")
    tag, content = fields[0]
    if is_request and tag == DATA and (content_type := dict(all_fields).get(_CONTENT_TYPE)):
        return read_upload(bytes(content), str(content_type, "latin-1")), False
    return from_json(bytes(content)) if tag == JSON else bytes(content), False


def headers_of(payload: memoryview) -> dict[str, str]:
    headers = [dict(_fields(content)) for tag, content in _fields(payload) if tag == _HEADER]
    return {str(each.get(_NAME, b""), "latin-1"): str(each.get(_HEADER_VALUE, b""), "latin-1") for each in headers}


def content_type_of(payload: memoryview) -> str:
    return str(dict(_fields(payload)).get(_CONTENT_TYPE, b""), "latin-1")


def encode_head(headers: dict[str, str], content_type: str) -> bytes:
    """The fields to append to an encoded value."""
    fields = [_field(_HEADER, _field(_NAME, name.encode()) + _field(_HEADER_VALUE, str(value).encode("latin-1")))
              for name, value in headers.items()]
    return b"".join(fields) + (_field(_CONTENT_TYPE, content_type.encode()) if content_type else b"")


def encode(value: Any, as_tensors: bool) -> bytes:
    """With `as_tensors`, an array or a dict of arrays keeps its types and shapes. All other arrays become lists."""
    if isinstance(value, (bytes, bytearray, memoryview)):
        return value if type(value) is Encoded else _field(DATA, bytes(value))
    if as_tensors and has_tensors(value):
        arrays = value if isinstance(value, dict) else {"": value}
        return b"".join([_field(TENSOR, _write_tensor(name, array)) for name, array in arrays.items()])
    return _field(JSON, _format(value).encode())


def has_tensors(value: Any) -> bool:
    if isinstance(value, dict):
        return bool(value) and all(isinstance(name, str) and is_array(array) for name, array in value.items())
    return is_array(value)


def is_array(value: Any) -> bool:
    return hasattr(value, "__array__") and hasattr(value, "tolist")


def _numpy() -> Any:
    try:
        return importlib.import_module("numpy")
    except ModuleNotFoundError:
        raise ValueError("tensors need NumPy, which this Python lacks; install it, or send JSON") from None


def _read_tensor(message: memoryview) -> tuple[str, Any]:
    name, datatype, elements = "", "", message[:0]
    shape: list[int] = []
    for tag, content in _fields(message):
        if tag == _NAME:
            name = str(content, "utf-8")
        elif tag == _DATATYPE:
            datatype = str(content, "utf-8")
        elif tag == _ELEMENTS:
            elements = content
        elif tag in (_SHAPE, _UNPACKED_SHAPE):
            offset = 0
            while offset < len(content) and len(shape) <= _MAX_DIMENSIONS:
                size, offset = _read_varint(content, offset)
                shape.append(size)
    try:
        return name, _read_array(datatype, shape, elements)
    except ValueError as error:
        raise ValueError(f"the tensor {name[:100]!r} is invalid: {error}") from None


def _read_array(datatype: str, shape: list[int], elements: memoryview) -> Any:
    numpy = _numpy()
    if len(shape) > _MAX_DIMENSIONS or any(size >> 63 for size in shape):
        raise ValueError(f"its shape has a negative size, or more than {_MAX_DIMENSIONS} dimensions")
    if datatype == "BYTES":
        return numpy.array(list(_read_strings(elements)), dtype=object).reshape(shape)
    if datatype not in _DTYPES:
        raise ValueError(f"its type {datatype[:100]!r} is none of {', '.join(_DTYPES)}, BYTES")
    expected_bytes = math.prod(shape) * int(_DTYPES[datatype][2])
    if len(elements) != expected_bytes:
        raise ValueError(f"{datatype} {shape} takes {expected_bytes} bytes, but it has {len(elements)}")
    if datatype == "BOOL":
        return numpy.frombuffer(elements, "u1").astype(bool).reshape(shape)
    # The copy is aligned and writable, as native libraries expect.
    return numpy.frombuffer(elements, _DTYPES[datatype]).reshape(shape).copy()


def _read_strings(elements: memoryview) -> Iterator[bytes]:
    offset = 0
    while offset < len(elements):
        start = offset + 4
        offset = start + int.from_bytes(elements[offset:start], "little")
        if offset > len(elements):
            raise ValueError("its last element is cut off")
        yield bytes(elements[start:offset])


def _write_tensor(name: str, value: Any) -> bytes:
    array = _numpy().asarray(value)
    if type(value).__name__ == "MaskedArray":
        raise TypeError(f"the array {name!r} has a mask, which a tensor lacks; fill it first")
    if array.dtype.kind in "OSUT":
        datatype, elements = "BYTES", b"".join([_write_string(name, element) for element in array.flat])
    elif array.dtype.str[1:] in _DATATYPES:
        datatype = _DATATYPES[array.dtype.str[1:]]
        elements = array.astype(_DTYPES[datatype], copy=False).tobytes()
    else:
        raise TypeError(f"the array {name!r} has the type {array.dtype}, which no tensor has; convert it first")
    return b"".join((_field(_NAME, name.encode()), _field(_DATATYPE, datatype.encode()),
                     _field(_SHAPE, b"".join(map(_varint, array.shape))), _field(_ELEMENTS, elements)))


def _write_string(name: str, element: Any) -> bytes:
    if not isinstance(element, (str, bytes)):
        raise TypeError(f"the array {name!r} has objects of the type {type(element).__name__}; only str and bytes are sent")
    content = element.encode() if isinstance(element, str) else element
    return len(content).to_bytes(4, "little") + content


def _field(tag: int, content: bytes) -> bytes:
    size = len(content)
    return (bytes((tag, size)) if size < 0x80 else bytes((tag,)) + _varint(size)) + content


def _varint(number: int) -> bytes:
    result = bytearray()
    while number >= 0x80:
        result.append(number & 0x7F | 0x80)
        number >>= 7
    result.append(number)
    return bytes(result)


def _read_varint(message: bytes | memoryview, offset: int) -> tuple[int, int]:
    """Returns the number, and the offset behind it."""
    number = shift = 0
    for byte in message[offset:offset + 10]:
        number |= (byte & 0x7F) << shift
        offset += 1
        if byte < 0x80:
            return number, offset
        shift += 7
    raise ValueError(f"the payload has no valid number before offset {offset}")


def _fields(message: memoryview) -> Iterator[tuple[int, memoryview]]:
    """The tag and the content of each field."""
    offset = 0
    while offset < len(message):
        tag, start = _read_varint(message, offset)
        wire_type = tag & 7
        if wire_type == 2:
            size, start = _read_varint(message, start)
        elif wire_type == 0:
            size = _read_varint(message, start)[1] - start
        elif wire_type in (1, 5):
            size = 8 if wire_type == 1 else 4
        else:
            raise ValueError(f"the payload has no Protobuf field at offset {offset}")
        if start + size > len(message):
            raise ValueError(f"the field at offset {offset} of the payload is cut off")
        offset = start + size
        yield tag, message[start:offset]
