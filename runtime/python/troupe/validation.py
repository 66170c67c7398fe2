"""Turns the annotations of a handler into a check of its requests, and into JSON Schema.

Pydantic is imported only by a handler that uses it.
"""
from __future__ import annotations

import collections.abc as abc
import contextlib
import dataclasses
import datetime
import enum
import functools
import importlib
import inspect
import itertools
import json
import re
import sys
import types
import typing
import uuid
from typing import Any, Callable, NamedTuple

from . import payload
from .errors import Error
from .uploads import Form, Upload

_SCALARS: dict[Any, tuple[str, str]] = {
    type(None): ("null", "null"), bool: ("boolean", "true or false"), int: ("integer", "a whole number"),
    float: ("number", "a number"), str: ("string", "a text")}
_FORMATS: dict[Any, tuple[str, Callable[[str], Any]]] = {
    datetime.datetime: ("date-time", lambda value: datetime.datetime.fromisoformat(_as_iso_time(value))),
    datetime.date: ("date", datetime.date.fromisoformat), uuid.UUID: ("uuid", uuid.UUID)}
_UNIONS = typing.Union, getattr(types, "UnionType", typing.Union)
_WRONG_LITERAL = "literal_error", "value_error.const"  # in versions 2 and 1 of pydantic
_TRUTHS = {**dict.fromkeys(("true", "on", "yes", "1"), True), **dict.fromkeys(("false", "off", "no", "0"), False)}


class Mismatch(Exception):
    """A value does not fit its type. `path` leads to it from the request."""

    def __init__(self, reason: str, *path: object) -> None:
        super().__init__(reason)
        self.path = path


class Rule(NamedTuple):
    convert: Callable[[Any], Any]  # raises Mismatch
    schema: dict[str, Any]


_ANYTHING = Rule(lambda value: value, {})


def read_annotations(single: Any, batch: Any, streams: bool) -> tuple[Callable[[Any], Any], dict[str, Any]]:
    """Returns what converts one request, and the schemas of `request` and `response`. Raises TypeError."""
    request, response = (Any, Any) if single is None else _hints_of(single)
    if request is Any and batch is not None:
        request, response = map(_item_of, _hints_of(batch))
    rule = _Rules("validation").root(request)
    response_rule = _Rules("serialization").root(_item_of(response) if streams else response)

    def convert(value: Any) -> Any:
        try:
            return rule.convert(value)
        except RecursionError:
            raise Error("bad_input", "the request is nested too deep") from None
        except Mismatch as mismatch:
            path = "".join(f"[{key}]" if isinstance(key, int) else f".{str(key)[:100]}" for key in mismatch.path)
            subject = f'field "{path.removeprefix(".")}"' if path else "the request"
            raise Error("bad_input", f"{subject}: {mismatch}") from None

    return convert, {"request": rule.schema, "response": response_rule.schema}


def _hints_of(function: Any) -> tuple[Any, Any]:
    function = inspect.unwrap(function, stop=inspect.isroutine)
    hints = typing.get_type_hints(function if inspect.isroutine(function) else function.__call__)
    return hints.get(next(iter(inspect.signature(function).parameters)), Any), hints.get("return", Any)


def _item_of(annotation: Any) -> Any:
    return (*typing.get_args(annotation), Any)[0]


class _Rules:
    """Makes the rules of one schema. Responses are not checked, so their types need not be known."""

    def __init__(self, mode: str) -> None:
        self._mode = mode
        self._definitions: dict[str, Any] = {}
        self._classes: dict[type, Rule] = {}

    def root(self, annotation: Any) -> Rule:
        convert, schema = self._rule(annotation)
        return Rule(convert, {**schema, "$defs": self._definitions})

    def _rule(self, annotation: Any) -> Rule:
        kind, arguments = typing.get_origin(annotation) or annotation, typing.get_args(annotation)
        if kind in (Any, object):
            return _ANYTHING
        if kind in _UNIONS:
            return _union([self._rule(argument) for argument in arguments if argument is not Error])
        if kind is typing.Literal:
            return _choice(arguments)
        if kind is tuple and arguments and arguments[-1] is not ...:
            return _tuple([self._rule(argument) for argument in arguments])
        if kind in (list, tuple, abc.Sequence):
            return _list(self._rule(_item_of(annotation)), tuple if kind is tuple else list)
        if kind in (dict, abc.Mapping) and _item_of(annotation) in (str, Any):
            return _mapping(self._rule(arguments[1]) if arguments else _ANYTHING)
        return self._class(annotation)

    def _class(self, kind: Any) -> Rule:
        if kind in _SCALARS:
            return _scalar(kind)
        if kind in _FORMATS:
            return _formatted(*_FORMATS[kind])
        if kind in (bytes, Upload):
            return Rule(_as_upload, {"type": "string", "format": "binary"})
        if isinstance(kind, enum.EnumMeta):
            return _choice(tuple(kind))
        if hasattr(kind, "__pydantic_validator__") or hasattr(kind, "parse_obj"):
            return self._pydantic(kind)
        if isinstance(kind, type) and dataclasses.is_dataclass(kind):
            return self._classes.get(kind) or self._dataclass(kind)
        if self._mode == "serialization":
            return _ANYTHING
        raise TypeError(f"a request cannot be checked against {kind!r}; write Any in its place, or use a model of pydantic")

    def _dataclass(self, kind: Any) -> Rule:
        fields = [field for field in dataclasses.fields(kind) if field.init or self._mode == "serialization"]
        required = [field.name for field in fields if field.default is field.default_factory]  # Both are MISSING.
        rules: dict[str, Rule] = {}
        name = re.sub(r"[^A-Za-z0-9]", "_", kind.__name__)
        while name in self._definitions:
            name += "_"
        # A field may have the type of its own class, so the rule exists before those of the fields.
        schema = self._definitions[name] = {"title": kind.__name__, "type": "object", "required": required}
        convert = _with_blank_fields(functools.partial(_construct, kind, rules, required), required)
        self._classes[kind] = Rule(convert, {"$ref": f"#/$defs/{name}"})
        hints = typing.get_type_hints(kind)
        rules.update({field.name: self._rule(hints[field.name]) for field in fields})
        schema["properties"] = {key: rule.schema for key, rule in rules.items()}
        return self._classes[kind]

    def _pydantic(self, kind: Any) -> Rule:
        if hasattr(kind, "__pydantic_validator__"):
            adapter = importlib.import_module("pydantic").TypeAdapter(kind)
            validate, schema = functools.partial(_validate_with, adapter), adapter.json_schema(mode=self._mode)
        else:  # version 1
            validate, schema = kind.parse_obj, dict(kind.schema(ref_template="#/$defs/{model}"))
        self._definitions.update(schema.pop("$defs", {}), **schema.pop("definitions", {}))
        fields = self._resolved(schema).get("properties", {})
        lists = {name for name, field in fields.items() if self._is_list(field)}

        def convert(value: Any) -> Any:
            if isinstance(value, Form):
                value = Form({name: [item] if name in lists and isinstance(item, (str, bytes)) else item
                              for name, item in value.items()})
            try:
                return validate(value)
            except ValueError as error:
                first = getattr(error, "errors")()[0]
            if isinstance(value, Form) and first["type"] in _WRONG_LITERAL:  # Pydantic takes no text for Literal[1].
                with contextlib.suppress(ValueError, LookupError):
                    name = first["loc"][0]
                    if (item := _read_texts(value[name], _as_literal)) != value[name]:
                        return convert(Form({**value, name: item}))
            raise Mismatch(first["msg"], *first["loc"])

        return Rule(_with_blank_fields(convert, self._resolved(schema).get("required", [])), schema)

    def _resolved(self, schema: dict[str, Any]) -> Any:
        return self._definitions.get(schema.get("$ref", "").rpartition("/")[2], schema)

    def _is_list(self, schema: dict[str, Any]) -> bool:
        kinds = [self._resolved(each).get("type") for each in schema.get("anyOf", [schema])]
        return "array" in kinds and all(kind in ("array", "null") for kind in kinds)


def _validate_with(adapter: Any, value: Any) -> Any:
    """A strict model takes a text for a date or an enum only from JSON. A form has nothing but texts and files."""
    if isinstance(value, Form):
        return adapter.validate_python(value, strict=False)
    try:
        return adapter.validate_python(value)
    except ValueError as error:
        try:
            text = json.dumps(value)
        except TypeError:  # It has come as bytes or tensors.
            raise error from None
    return adapter.validate_json(text)


def _require(condition: bool, expected: str) -> None:
    if not condition:
        raise Mismatch(f"expected {expected}")


def _member(key: object, rule: Rule, value: Any) -> Any:
    try:
        return rule.convert(value)
    except Mismatch as mismatch:
        mismatch.path = key, *mismatch.path
        raise


def _form_member(key: str, rule: Rule, value: Any) -> Any:
    """A form has texts for numbers and truth values, and one field for a list of one."""
    for spellings in (str, _as_literal), (_as_number, _as_truth):
        for candidate, read in itertools.product((value, [value]), spellings):
            with contextlib.suppress(Mismatch, ValueError):
                return rule.convert(_read_texts(candidate, read))
    return _member(key, rule, value)


def _read_texts(value: Any, read: Callable[[str], Any]) -> Any:
    if isinstance(value, list):
        return [_read_texts(item, read) for item in value]
    return read(value) if isinstance(value, str) and len(value) <= 100 else value


def _as_literal(text: str) -> Any:
    return payload.from_json(text.encode())


def _as_number(text: str) -> Any:
    if "_" in text:  # Only Python writes that.
        return text
    return int(text) if text.strip().lstrip("+-").isdecimal() else float(text)


def _as_truth(text: str) -> Any:
    return _TRUTHS.get(text.lower(), text)


def _with_blank_fields(convert: Callable[[Any], Any], required: list[str]) -> Callable[[Any], Any]:
    """A browser also sends what was left blank. Such a field gets its default, or else `None`, unless it is a text."""
    def without(form: Form, blanks: list[Any]) -> Form:
        return Form({name: None if name in blanks else item for name, item in form.items()
                     if name in required or name not in blanks})

    def convert_form(form: Form) -> Any:
        unchosen = {name: item for name, item in form.items() if isinstance(item, Upload) and not item and not item.filename}
        form = without(form, list(unchosen))
        while True:
            try:
                return convert(form)
            except Mismatch as mismatch:
                name = str(mismatch.path[0]) if mismatch.path else ""
                if name in unchosen:  # It cannot be None, so it stays an empty file.
                    form[name] = unchosen.pop(name)
                elif form.get(name) == "":
                    form = without(form, [name])
                else:
                    raise

    return lambda value: convert_form(value) if isinstance(value, Form) else convert(value)


def _as_iso_time(text: str) -> str:
    """Before 3.11, Python reads only 3 or 6 decimals, and only offsets such as +01:00."""
    text = re.sub(r"(?<=:\d\d)[.,](\d+)", lambda match: f".{match[1][:6]:0<6}", text.upper().replace("Z", "+00:00"))
    return re.sub(r"(:\d\d(?:\.\d+)?[+-]\d\d)(\d\d)?$", lambda match: f"{match[1]}:{match[2] or '00'}", text)


def _construct(kind: Any, rules: dict[str, Rule], required: list[str], value: Any) -> Any:
    _require(isinstance(value, dict), "an object")
    for name in required:
        if name not in value:
            raise Mismatch("it is missing", name)
    read = _form_member if isinstance(value, Form) else _member
    members = {name: read(name, rule, value[name]) for name, rule in rules.items() if name in value}
    try:
        return kind(**members)
    except ValueError as error:  # of __post_init__
        raise Mismatch(str(error)) from None


def _scalar(kind: Any) -> Rule:
    name, expected = _SCALARS[kind]

    def convert(value: Any) -> Any:
        if type(value) is kind and kind is not float:
            return value
        _require(kind in (int, float) and type(value) in (int, float) and abs(value) <= sys.float_info.max, expected)
        _require(kind is float or value.is_integer(), expected)
        return kind(value)

    return Rule(convert, {"type": name})


def _formatted(name: str, parse: Callable[[str], Any]) -> Rule:
    def convert(value: Any) -> Any:
        with contextlib.suppress(ValueError):
            if isinstance(value, str):
                return parse(value)
        raise Mismatch(f"expected a {name}")

    return Rule(convert, {"type": "string", "format": name})


def _as_upload(value: Any) -> Upload:
    _require(isinstance(value, bytes), "a file")
    return value if isinstance(value, Upload) else Upload(value)


def _choice(choices: tuple[Any, ...]) -> Rule:
    literals = [choice.value if isinstance(choice, enum.Enum) else choice for choice in choices]

    def convert(value: Any) -> Any:
        for literal, choice in zip(literals, choices):
            if type(literal) is type(value) and literal == value:
                return choice
        raise Mismatch(f"expected one of {payload.to_json(literals).decode()}")

    return Rule(convert, {"enum": literals})


def _union(rules: list[Rule]) -> Rule:
    def convert(value: Any) -> Any:
        mismatches = []
        for rule in rules:
            try:
                return rule.convert(value)
            except Mismatch as mismatch:
                mismatches.append(mismatch)
        deepest = max(mismatches, key=lambda each: len(each.path))
        raise deepest if deepest.path else Mismatch(" or ".join(map(str, mismatches)).replace("or expected", "or"))

    return Rule(convert, {"anyOf": [rule.schema for rule in rules]})


def _list(rule: Rule, kind: type) -> Rule:
    def convert(value: Any) -> Any:
        _require(isinstance(value, list), "a list")
        return kind(map(_member, itertools.count(), itertools.repeat(rule), value))

    return Rule(convert, {"type": "array", "items": rule.schema})


def _tuple(rules: list[Rule]) -> Rule:
    def convert(value: Any) -> Any:
        _require(isinstance(value, list) and len(value) == len(rules), f"a list of {len(rules)}")
        return tuple(map(_member, itertools.count(), rules, value))

    return Rule(convert, {"type": "array", "prefixItems": [rule.schema for rule in rules],
                          "minItems": len(rules), "maxItems": len(rules)})


def _mapping(rule: Rule) -> Rule:
    def convert(value: Any) -> Any:
        _require(isinstance(value, dict), "an object")
        read = _form_member if isinstance(value, Form) else _member
        return {key: read(key, rule, item) for key, item in value.items()}

    return Rule(convert, {"type": "object", "additionalProperties": rule.schema})
