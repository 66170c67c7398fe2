# From the bytes of a connection to the messages within TLS, HTTP, WebSocket and MQTT.
troupe_discovery_core(carriers
  SOURCES message_buffer.cpp body_buffer.cpp http_reader.cpp http2_reader.cpp websocket_reader.cpp mqtt_reader.cpp
          key_log.cpp tls_cipher.cpp tls_handshake.cpp tls_reader.cpp stream_opener.cpp
  LIBRARIES troupe_codecs OpenSSL::SSL OpenSSL::Crypto)
