serving:
  services:
    embeddings:
      code: api.py:Embeddings
      model: models/minilm
      typed: true
      paths: [/v1/embeddings]
      env.ORT_DISABLE_TELEMETRY: 1
    chat:
      code: api.py:Chat
      model: models/smollm
      typed: true
      paths: [/v1/chat/completions]
services:
  chat: {deadline: 5m}
