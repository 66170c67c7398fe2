"""Embeds a sentence with all-MiniLM-L6-v2."""
import numpy
import onnxruntime
import tokenizers


class Embedder:
    def __init__(self, model):
        settings = onnxruntime.SessionOptions()
        settings.intra_op_num_threads = 1
        self.session = onnxruntime.InferenceSession(f"{model}/onnx/model.onnx", settings)
        self.tokenizer = tokenizers.Tokenizer.from_file(f"{model}/tokenizer.json").compile()

    def __call__(self, text):
        ids = numpy.array([self.tokenizer.encode(text, padding=None).ids])
        states = self.session.run(None, {"input_ids": ids, "attention_mask": ids * 0 + 1, "token_type_ids": ids * 0})[0]
        mean = states[0].mean(axis=0)
        return (mean / numpy.linalg.norm(mean)).tolist()
