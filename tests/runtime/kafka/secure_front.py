"""The mock cluster has neither TLS nor SASL. This server adds both in front of its only broker."""

import contextlib
import socket
import socketserver
import ssl
import struct
import subprocess
import threading

SASL_HANDSHAKE, API_VERSIONS, SASL_AUTHENTICATE = 17, 18, 36
SASL_AUTHENTICATION_FAILED = 58


def read_frame(stream):
    return stream.read(int.from_bytes(stream.read(4), 'big'))


def framed(content):
    return struct.pack('>i', len(content)) + content


class Connection(socketserver.BaseRequestHandler):
    is_authenticated = False

    def handle(self):
        with contextlib.suppress(OSError), self.server.tls.wrap_socket(self.request, server_side=True) as client, \
                socket.create_connection(('127.0.0.1', self.server.broker_port)) as broker:
            requests, responses = client.makefile('rb'), broker.makefile('rb')
            while request := read_frame(requests):
                client.sendall(framed(self.respond(request, broker, responses)))

    def respond(self, request, broker, responses):
        key, version = struct.unpack_from('>hh', request)
        if key == SASL_HANDSHAKE:
            return request[4:8] + struct.pack('>hih5s', 0, 1, 5, b'PLAIN')
        if key == SASL_AUTHENTICATE:
            self.is_authenticated = request.endswith(self.server.login)
            return request[4:8] + struct.pack('>hhi', 0 if self.is_authenticated else SASL_AUTHENTICATION_FAILED, -1, 0)
        if key != API_VERSIONS and not self.is_authenticated:
            raise ConnectionError
        broker.sendall(framed(request))
        response = read_frame(responses)
        if key == API_VERSIONS and version < 3:
            count = int.from_bytes(response[6:10], 'big')
            return response[:6] + struct.pack('>i6h', count + 2, SASL_HANDSHAKE, 0, 1, SASL_AUTHENTICATE, 0,
                                              0) + response[10:]
        # Clients connect to the address that responses name.
        return response.replace(*[b'127.0.0.1' + struct.pack('>i', port)
                                  for port in (self.server.broker_port, self.server.port)])


@contextlib.contextmanager
def secure_front(cluster, folder, user, password):
    """Yields its address. It writes tls.crt and tls.key, which both sides must show."""
    subprocess.run(['openssl', 'req', '-x509', '-newkey', 'ed25519', '-nodes', '-keyout', 'tls.key', '-out', 'tls.crt',
                    '-subj',
                    '/CN=127.0.0.1', '-addext', 'subjectAltName=IP:127.0.0.1'], cwd=folder, check=True, capture_output=True)
    with socketserver.ThreadingTCPServer(('127.0.0.1', 0), Connection) as server:
        server.daemon_threads = True
        server.tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=folder / 'tls.crt')
        server.tls.load_cert_chain(folder / 'tls.crt', folder / 'tls.key')
        server.tls.verify_mode = ssl.CERT_REQUIRED
        server.port, server.broker_port = server.server_address[1], int(cluster.address.split(':')[1])
        server.login = f'\0{user}\0{password}'.encode()
        threading.Thread(target=server.serve_forever).start()
        try:
            yield f'127.0.0.1:{server.port}'
        finally:
            server.shutdown()
