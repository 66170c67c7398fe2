"""Two small models that run on a processor. Nothing here is about Troupe: put your own engine in their place."""
# mypy: disable-error-code="import"
import json
import pathlib
from typing import Any, Iterator

import numpy
import onnxruntime
import safetensors
import tokenizers


class MiniLM:
    def __init__(self, folder: str) -> None:
        self.session = onnxruntime.InferenceSession(f"{folder}/onnx/model.onnx")
        self.tokenizer = tokenizers.Tokenizer.from_file(f"{folder}/tokenizer.json").compile()

    def tokens_of(self, text: str) -> list[int]:
        return list(self.tokenizer.encode(text, padding=None, truncation=tokenizers.Truncation(256)).ids)

    def embed(self, tokens: list[int]) -> Any:
        ids = numpy.array([tokens])
        states = self.session.run(None, {"input_ids": ids, "attention_mask": ids * 0 + 1, "token_type_ids": ids * 0})[0]
        mean = states[0].mean(axis=0)
        return mean / numpy.linalg.norm(mean)


class SmolLM:
    """The architecture of Llama in NumPy. It always takes the likeliest token."""

    def __init__(self, folder: str) -> None:
        self.config = json.loads(pathlib.Path(folder, "config.json").read_text())
        self.tokenizer = tokenizers.Tokenizer.from_file(f"{folder}/tokenizer.json").compile()
        self.weights: dict[str, Any] = {}
        for name, tensor in safetensors.deserialize(pathlib.Path(folder, "model.safetensors").read_bytes()):
            bits = numpy.frombuffer(tensor["data"], "<u2").astype("u4") << 16  # bfloat16 is the upper half of a float.
            self.weights[name.removeprefix("model.").removesuffix(".weight")] = bits.view("f4").reshape(tensor["shape"])

    def tokens_of(self, messages: list[tuple[str, str]]) -> list[int]:
        turns = "".join(f"<|im_start|>{role}\n{content}<|im_end|>\n" for role, content in messages)
        return list(self.tokenizer.encode(turns + "<|im_start|>assistant\n").ids)

    def write(self, tokens: list[int]) -> Iterator[str]:
        """Yields the text of each further token."""
        cache: dict[str, Any] = {}
        decoder = self.tokenizer.decode_stream(skip_special_tokens=True)
        while True:
            rows = self.weights["embed_tokens"][tokens]
            for layer in (f"layers.{number}." for number in range(self.config["num_hidden_layers"])):
                rows = rows + self._attend(self._norm(rows, layer + "input_layernorm"), layer + "self_attn.", cache)
                rows = rows + self._feed(self._norm(rows, layer + "post_attention_layernorm"), layer + "mlp.")
            tokens = [int((self.weights["embed_tokens"] @ self._norm(rows[-1], "norm")).argmax())]
            if tokens[0] == self.config["eos_token_id"]:
                return
            yield decoder.step(tokens[0]) or ""

    def _norm(self, rows: Any, name: str) -> Any:
        return rows / numpy.sqrt((rows * rows).mean(-1, keepdims=True) + self.config["rms_norm_eps"]) * self.weights[name]

    def _feed(self, rows: Any, name: str) -> Any:
        gate, up = rows @ self.weights[name + "gate_proj"].T, rows @ self.weights[name + "up_proj"].T
        return (gate / 2 * (1 + numpy.tanh(gate / 2)) * up) @ self.weights[name + "down_proj"].T

    def _attend(self, rows: Any, name: str, cache: dict[str, Any]) -> Any:
        """The axes are: group of heads, head, position, feature. `cache` has the keys and values of earlier positions."""
        width = self.config["hidden_size"] // self.config["num_attention_heads"]
        shape = len(rows), self.config["num_key_value_heads"], -1, width
        queries, keys, values = ((rows @ self.weights[f"{name}{part}_proj"].T).reshape(shape).transpose(1, 2, 0, 3)
                                 for part in "qkv")
        old_keys, old_values = cache.get(name, (keys[:, :, :0], values[:, :, :0]))
        start = old_keys.shape[2]
        keys = numpy.concatenate([old_keys, self._rotate(keys, start)], 2)
        values = numpy.concatenate([old_values, values], 2)
        cache[name] = keys, values
        scores = self._rotate(queries, start) @ keys.swapaxes(2, 3) / width ** 0.5
        scores = numpy.where(numpy.tri(len(rows), start + len(rows), start, dtype=bool), scores, -numpy.inf)
        scores = numpy.exp(scores - scores.max(-1, keepdims=True))
        mixed = (scores / scores.sum(-1, keepdims=True) @ values).transpose(2, 0, 1, 3).reshape(rows.shape)
        return mixed @ self.weights[name + "o_proj"].T

    def _rotate(self, heads: Any, start: int) -> Any:
        first, second = numpy.split(heads, 2, -1)
        rates = self.config["rope_theta"] ** -numpy.linspace(0, 1, first.shape[3], endpoint=False)
        angles = numpy.outer(start + numpy.arange(heads.shape[2]), rates).astype("f4")
        cosine, sine = numpy.cos(angles), numpy.sin(angles)
        return numpy.concatenate([first * cosine - second * sine, second * cosine + first * sine], -1)
