"""Continues a text with the likeliest tokens of distilgpt2. NumPy is enough for its six layers."""
import numpy
import safetensors.numpy
import tokenizers


class Writer:
    def __init__(self, model):
        weights = safetensors.numpy.load_file(f"{model}/model.safetensors")
        self.weights = {name.removeprefix("transformer."): array for name, array in weights.items()}
        self.tokenizer = tokenizers.Tokenizer.from_file(f"{model}/tokenizer.json").compile()

    def linear(self, rows, name):
        return rows @ self.weights[f"{name}.weight"] + self.weights[f"{name}.bias"]

    def normalized(self, rows, name):
        rows = (rows - rows.mean(-1, keepdims=True)) / numpy.sqrt(rows.var(-1, keepdims=True) + 1e-5)
        return rows * self.weights[f"{name}.weight"] + self.weights[f"{name}.bias"]

    def layer(self, rows, name):
        heads = self.linear(self.normalized(rows, f"{name}.ln_1"), f"{name}.attn.c_attn")
        queries, keys, values = heads.reshape(len(rows), 3, 12, 64).transpose(1, 2, 0, 3)
        scores = numpy.where(numpy.tri(len(rows), dtype=bool), queries @ keys.transpose(0, 2, 1) / 8, -numpy.inf)
        scores = numpy.exp(scores - scores.max(-1, keepdims=True))
        rows = rows + self.linear(numpy.hstack(scores / scores.sum(-1, keepdims=True) @ values), f"{name}.attn.c_proj")
        hidden = self.linear(self.normalized(rows, f"{name}.ln_2"), f"{name}.mlp.c_fc")
        hidden = hidden / 2 * (1 + numpy.tanh(0.7978846 * (hidden + 0.044715 * hidden ** 3)))
        return rows + self.linear(hidden, f"{name}.mlp.c_proj")

    def __call__(self, request):
        ids = self.tokenizer.encode(request["text"]).ids
        for _ in range(request["tokens"]):
            rows = self.weights["wte.weight"][ids] + self.weights["wpe.weight"][:len(ids)]
            for number in range(6):
                rows = self.layer(rows, f"h.{number}")
            ids.append(int((self.weights["wte.weight"] @ self.normalized(rows[-1], "ln_f")).argmax()))
            yield self.tokenizer.decode(ids[-1:])
