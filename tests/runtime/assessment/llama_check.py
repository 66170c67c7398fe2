"""Tries the client against the llama-server that LLAMA_SERVER names. Its random weights write nonsense."""
import json
import math
import os
import random
import struct

from harness import Case, free_port
from summary_test import KEY, capture

WIDTH = 32
# Only ASCII, since random bytes would be invalid UTF-8. U+2581 stands for a space.
TOKENS = ["<unk>", "<s>", "</s>", "\u2581"] + [f"<0x{byte:02X}>" for byte in range(128)]
GGUF_TYPES = {int: 4, float: 6, bool: 7, str: 8, list: 9}


def encoded(value):
    if isinstance(value, str):
        return struct.pack("<Q", len(value.encode())) + value.encode()
    if isinstance(value, list):  # Its integers are signed, which is type 5.
        return struct.pack("<IQ", 5 if isinstance(value[0], int) else GGUF_TYPES[type(value[0])], len(value)) + b"".join(
            map(encoded, value)
        )
    return struct.pack({int: "<I", float: "<f", bool: "?"}[type(value)], value)


def tiny_model():
    """A GGUF file with one block of the architecture llama, and a token for each character."""
    keys = {
        "general.architecture": "llama",
        "llama.context_length": 8192,
        "llama.embedding_length": WIDTH,
        "llama.block_count": 1,
        "llama.feed_forward_length": WIDTH,
        "llama.attention.head_count": 1,
        "llama.attention.layer_norm_rms_epsilon": 1e-5,
        "tokenizer.ggml.model": "llama",
        "tokenizer.ggml.tokens": TOKENS,
        "tokenizer.ggml.token_type": [2, 3, 3, 1] + [6] * 128,
        "tokenizer.ggml.add_space_prefix": False,
    }
    shapes = {name: [WIDTH, len(TOKENS)] for name in ("token_embd", "output")}
    shapes |= {name: [WIDTH] for name in ("output_norm", "blk.0.attn_norm", "blk.0.ffn_norm")}
    shapes |= {
        "blk.0." + name: [WIDTH, WIDTH] for name in "attn_q attn_k attn_v attn_output ffn_gate ffn_up ffn_down".split()
    }
    head = b"GGUF" + struct.pack("<IQQ", 3, len(shapes), len(keys))
    head += b"".join(encoded(key) + encoded(GGUF_TYPES[type(value)]) + encoded(value) for key, value in keys.items())
    rng, weights = random.Random(1), b""
    for name, shape in shapes.items():
        head += encoded(name + ".weight") + struct.pack(f"<I{len(shape)}QIQ", len(shape), *shape, 0, len(weights))
        weights += b"".join(encoded(rng.gauss(0, 0.05)) for _ in range(math.prod(shape)))
    return head + bytes(-len(head) % 32) + weights


class LlamaServer(Case):
    def test_the_server_takes_the_schema_the_key_and_the_limit_of_tokens(self):
        port = free_port()
        self.write("key", KEY)
        self.write("a", capture())
        self.start(
            lambda log: "server is listening" in log,
            os.environ["LLAMA_SERVER"],
            "-m",
            self.write("tiny.gguf", tiny_model()),
            "--port",
            port,
            *"--offline --no-ui --host 127.0.0.1 --api-key-file key --chat-template chatml".split(),
            *"-t 1 -np 1 --seed 1 --top-k 0".split(),
        )

        def summaries(*settings):
            arguments = [f"--set=llm.{each}" for each in (f"url=http://127.0.0.1:{port}/v1", "timeout=2m", *settings)]
            return [group["summary"] for group in self.assess("--summary", *arguments, "a")]

        written = summaries("key_file=key", "max_tokens=4000")
        print(json.dumps(written, indent=1))
        self.assertEqual({each["source"] for each in written}, {"language model"})
        self.assertIn("cut off", summaries("key_file=key", "max_tokens=5")[0]["fallback_reason"])
        self.assertIn("401", summaries()[0]["fallback_reason"])
