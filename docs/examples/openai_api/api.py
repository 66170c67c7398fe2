"""The part of OpenAI's API that its client needs for embeddings and a chat."""
# mypy: disable-error-code="import"
import base64
import dataclasses
import json
import time
import uuid
from typing import Any, Iterator, Literal, Optional, Union

import troupe
from networks import MiniLM, SmolLM

EMBEDDER, WRITER = "all-MiniLM-L6-v2", "SmolLM2-135M-Instruct"
MAX_TEXTS, MAX_TOKENS = 256, 2048


@dataclasses.dataclass
class EmbeddingRequest:
    model: str
    input: Union[str, list[str]]
    encoding_format: Literal["float", "base64"] = "float"


@dataclasses.dataclass
class Message:
    role: Literal["system", "user", "assistant"]
    content: str


@dataclasses.dataclass
class ChatRequest:
    model: str
    messages: list[Message]
    max_tokens: Optional[int] = None
    max_completion_tokens: Optional[int] = None
    stream: bool = False


def refusal(status: int, message: str) -> troupe.Reply:
    return troupe.Reply({"error": {"message": message, "type": "invalid_request_error"}}, status=status)


class Embeddings:
    def __init__(self, model: str) -> None:
        self.network = MiniLM(model)

    def __call__(self, request: EmbeddingRequest) -> Any:
        texts = [request.input] if isinstance(request.input, str) else request.input
        if request.model != EMBEDDER:
            return refusal(404, f"the model for embeddings is {EMBEDDER}")
        if len(texts) > MAX_TEXTS:
            return refusal(400, f"send {MAX_TEXTS} texts at most")
        inputs = [self.network.tokens_of(text) for text in texts]
        vectors = [self.network.embed(tokens) for tokens in inputs]
        if request.encoding_format == "base64":
            vectors = [base64.b64encode(vector.tobytes()).decode() for vector in vectors]
        count = sum(map(len, inputs))
        return {"object": "list", "model": EMBEDDER, "usage": {"prompt_tokens": count, "total_tokens": count},
                "data": [{"object": "embedding", "index": index, "embedding": each} for index, each in enumerate(vectors)]}


class Chat:
    def __init__(self, model: str) -> None:
        self.network = SmolLM(model)

    def __call__(self, request: ChatRequest) -> Iterator[Any]:
        prompt = self.network.tokens_of([(message.role, message.content) for message in request.messages])
        limit = request.max_completion_tokens or request.max_tokens or 256
        head: dict[str, Any] = {"id": f"chatcmpl-{uuid.uuid4().hex}", "created": int(time.time()), "model": WRITER}
        if request.model != WRITER:
            yield refusal(404, f"the model for chats is {WRITER}")
        elif not 0 < limit <= MAX_TOKENS - len(prompt):
            yield refusal(400, f"the messages and max_tokens may have {MAX_TOKENS} tokens together")
        elif request.stream:
            yield troupe.Reply(content_type="text/event-stream")
            for delta, reason in self.deltas(prompt, limit):
                choice = {"index": 0, "delta": delta, "finish_reason": reason}
                yield f"data: {json.dumps({**head, 'object': 'chat.completion.chunk', 'choices': [choice]})}\n\n"
            yield "data: [DONE]\n\n"
        else:
            deltas = list(self.deltas(prompt, limit))
            answer = {"role": "assistant", "content": "".join(delta.get("content", "") for delta, _ in deltas)}
            choice = {"index": 0, "message": answer, "finish_reason": deltas[-1][1]}
            yield troupe.Reply({**head, "object": "chat.completion", "choices": [choice]})

    def deltas(self, prompt: list[int], limit: int) -> Iterator[tuple[dict[str, str], Optional[str]]]:
        """The parts of the answer. The last has the reason for its end."""
        yield {"role": "assistant", "content": ""}, None
        for count, text in enumerate(self.network.write(prompt), 1):
            yield {"content": text}, None
            if count == limit or troupe.context().expired():
                yield {}, "length"
                return
        yield {}, "stop"
