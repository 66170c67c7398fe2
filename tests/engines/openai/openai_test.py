"""The example docs/examples/openai_api, with its real models and OpenAI's client. TROUPE names the program."""
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import unittest

import huggingface_hub
import numpy
import openai

EXAMPLE = pathlib.Path(__file__).resolve().parents[3] / "docs/examples/openai_api"
PAGE = (EXAMPLE / "README.md").read_text()
EMBEDDER, WRITER = "all-MiniLM-L6-v2", "SmolLM2-135M-Instruct"


class Example(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        home = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        folder = shutil.copytree(EXAMPLE, home / "example")
        for model, files, target in re.findall(r"hf download (\S+) (.*) --local-dir (\S+)", PAGE):
            for file in files.split():
                (folder / target / file).parent.mkdir(parents=True, exist_ok=True)
                shutil.copyfile(huggingface_hub.hf_hub_download(model, file), folder / target / file)
        node = cls.enterClassContext(subprocess.Popen(
            [os.environ["TROUPE"], "node", "--config", "node.yaml", "--set", "http.port=0", "--set", f"log.file={home}/log"],
            cwd=folder, stdout=subprocess.PIPE, text=True,
            env={"PATH": os.path.dirname(sys.executable), "HOME": home, "OPENBLAS_NUM_THREADS": "1"}))
        cls.addClassCleanup(node.terminate)
        cls.url = re.search(r"http://[\d.:]+", node.stdout.readline())[0]
        cls.client = cls.enterClassContext(openai.OpenAI(base_url=cls.url + "/v1", api_key="unused", max_retries=0))

    def test_the_program_of_the_page_gets_a_vector_and_the_capital_of_france(self):
        program = re.search(r"```python\n(.*?)```", PAGE, re.DOTALL)[1].replace("http://127.0.0.1:8080", self.url)
        self.assertRegex(subprocess.check_output([sys.executable, "-c", program], text=True), "^384\n.*Paris")

    def test_similar_texts_have_near_vectors_in_both_encodings(self):
        texts = ["A cat sleeps.", "The kitten takes a nap.", "Interest rates have risen."]
        packed, plain = (
            numpy.array([row.embedding for row in self.client.embeddings.create(model=EMBEDDER, input=texts, **form).data])
            for form in ({}, {"encoding_format": "float"}))
        numpy.testing.assert_allclose(packed, plain, atol=1e-6)
        self.assertGreater(plain[0] @ plain[1], plain[0] @ plain[2] + 0.3)

    def test_a_chat_has_the_same_text_with_and_without_a_stream(self):
        request = {"model": WRITER, "messages": [{"role": "user", "content": "Tell me a story."}], "max_tokens": 4}
        whole = self.client.chat.completions.create(**request).choices[0]
        parts = [chunk.choices[0] for chunk in self.client.chat.completions.create(**request, stream=True)]
        self.assertEqual("".join(part.delta.content or "" for part in parts), whole.message.content)
        self.assertEqual((len(parts), parts[-1].finish_reason, whole.finish_reason), (6, "length", "length"))

    def test_refusals_have_the_classes_of_the_client(self):
        self.assertRaises(openai.NotFoundError, self.client.chat.completions.create, model="other", messages=[], stream=True)
        self.assertRaises(openai.BadRequestError, self.client.embeddings.create, model=EMBEDDER, input=[[1]])


if __name__ == "__main__":
    unittest.main()
