"""Receivers of notifications on loopback. Those for PagerDuty and Slack enforce the rules in their makers' documents."""

import base64
import email
import email.policy
import hmac
import http.server
import json
import re
import ssl
import subprocess
import sys
import threading
import time
from pathlib import Path

from aiosmtpd.controller import Controller
from aiosmtpd.smtp import AuthResult

sys.path.append(str(Path(__file__).resolve().parents[2] / "support"))
from free_port import free_port  # noqa: E402

SECRET = "sesame0123456789abcdef0123456789"


class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        server = self.server
        self.raw = self.rfile.read(int(self.headers["Content-Length"]))
        self.body = json.loads(self.raw)
        server.attempts.append(self)
        if time.monotonic() < server.not_before or not server.is_valid(self):
            server.violations.append(self.raw)
            status = 400
        else:
            status = server.script.pop(0) if server.script else server.success
        if status == "hang":
            self.rfile.read()
            return
        server.not_before = time.monotonic() + (2 if status == 429 else server.gap)
        if status == server.success:
            server.accepted.append(self.body)
        self.send_response(status)
        if status == 429:
            self.send_header("Retry-After", "2")
        self.end_headers()
        self.wfile.write(b"ok" if status == server.success else SECRET.encode())

    def log_message(self, *_):
        pass


class Receiver(http.server.ThreadingHTTPServer):
    """Answers with the statuses of `script`, and then accepts."""
    success, gap, not_before = 200, 0, 0

    def __init__(self, test, *script):
        super().__init__(("127.0.0.1", 0), Handler)
        self.script, self.attempts, self.accepted, self.violations = list(script), [], [], []
        self.url = f"http://127.0.0.1:{self.server_port}"
        threading.Thread(target=self.serve_forever, args=[0.05], daemon=True).start()
        test.addCleanup(self.server_close)
        test.addCleanup(self.shutdown)
        test.addCleanup(test.assertEqual, self.violations, [])

    def is_valid(self, request):
        return request.headers["Content-Type"] == "application/json"


class PagerDuty(Receiver):
    success = 202

    def is_valid(self, request):
        event, payload = request.body, request.body.get("payload", {})
        is_trigger = (event["event_action"] == "trigger" and 0 < len(payload["summary"]) <= 1024 and payload["source"]
                      and payload["severity"] in ("info", "warning", "error", "critical"))
        return (request.path == "/v2/enqueue" and len(request.raw) <= 512_000 and event["routing_key"] == SECRET
                and 0 < len(event["dedup_key"]) <= 255 and (is_trigger or event["event_action"] == "resolve"))


class Slack(Receiver):
    gap = 0.99  # The clock of the store has steps of a millisecond.

    def is_valid(self, request):
        text = request.body["text"]
        return (super().is_valid(request) and request.path.endswith(SECRET) and 0 < len(text) <= 4000
                and not re.search("[<>]|&(?!amp;|lt;|gt;)", text) and request.body["mrkdwn"] is False)


class Webhook(Receiver):
    def is_valid(self, request):
        name, seconds, signature = (request.headers[f"webhook-{part}"] for part in ("id", "timestamp", "signature"))
        digest = hmac.digest(SECRET.encode(), f"{name}.{seconds}.".encode() + request.raw, "sha256")
        return signature == "v1," + base64.b64encode(digest).decode() and abs(time.time() - int(seconds)) < 300


class MailServer:
    """aiosmtpd, which asks for a full name, STARTTLS and a password. `tls` may also be "implicit" or None."""

    def __init__(self, test, tls="starttls"):
        self.mails, self.before_reply, self.recipient_reply = [], lambda port: None, "250 OK"
        self.replies_by_address, self.recipients, self.greetings, self.login_reply = {}, [], [], None
        port = free_port()
        key, certificate = test.folder / f"{port}.key", test.folder / f"{port}.pem"
        command = ("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=mail "
                   "-addext subjectAltName=IP:127.0.0.1")
        subprocess.run([*command.split(), "-keyout", key, "-out", certificate], check=True, capture_output=True)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(certificate, key)
        options = {"starttls": dict(tls_context=context, require_starttls=True, auth_required=True),
                   "implicit": dict(ssl_context=context), None: {}}[tls]
        server = Controller(self, "127.0.0.1", port, server_hostname="mail", ready_timeout=60,
                            authenticator=self.check_login, **options)
        server.start()
        test.addCleanup(server.stop)
        self.channel = {"type": "mail", "url": f"{'smtps' if tls == 'implicit' else 'smtp'}://127.0.0.1:{port}",
                        "from": "node@shop.invalid", "to": ["a@shop.invalid", "b@shop.invalid"], "user": "node",
                        "secret_file": test.write("password", SECRET), "ca_file": str(certificate)}

    def check_login(self, *call):
        if self.login_reply:
            return AuthResult(success=False, handled=False, message=self.login_reply)
        return AuthResult(success=call[-1].password == SECRET.encode())

    async def handle_EHLO(self, server, session, envelope, name, replies):
        self.greetings.append(name)
        if "." not in name:
            return ["504 5.5.2 a full domain name is needed"]
        session.host_name = name
        return replies

    async def handle_RCPT(self, server, session, envelope, address, options):
        reply = self.replies_by_address.get(address, self.recipient_reply)
        if reply.startswith("250"):
            envelope.rcpt_tos.append(address)
        return reply

    async def handle_DATA(self, server, session, envelope):
        self.before_reply(session.peer[1])
        self.recipients.append(envelope.rcpt_tos)
        self.mails.append(email.message_from_bytes(envelope.content, policy=email.policy.default))
        return "250 OK"
