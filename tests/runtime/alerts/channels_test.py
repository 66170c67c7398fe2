"""Nodes of the program $TROUPE notify a real Alertmanager, a real mail server and the receivers of receivers.py."""

import base64
import csv
import json
import logging
import os
import re
import signal
import subprocess
import tempfile
import threading
import time
import unittest
import urllib.request
from pathlib import Path

from receivers import SECRET, MailServer, PagerDuty, Receiver, Slack, Webhook, free_port

TROUPE = os.path.abspath(os.environ["TROUPE"])
BCRYPT_OF_SECRET = "$2b$04$m29Z5bVU1ilR7WiJDzMl8.l7jbS0cT14tZx21mg16JCYrGTOB3tcy"
HOSTILE = "=1+1 <!channel> <b>ü&"


def eventually(condition):
    limit = time.monotonic() + 60
    while not (outcome := condition()):
        assert time.monotonic() < limit, "this never became true"
        time.sleep(0.05)
    return outcome


def has_ended_within(process, seconds):
    try:
        process.wait(seconds)
    except subprocess.TimeoutExpired:
        return False
    return True


class Node:
    """Its rule `backlog` fires when the test says so."""

    def __init__(self, test, name, channels, **sections):
        self.test, self.name = test, name
        self.rule = {"metric": "process_resident_memory_bytes", "threshold": 1e15, "keep_firing": "0s",
                     "severity": "critical", "summary": HOSTILE, "group": HOSTILE}
        alerts = {"interval": "200ms", "node_timeout": "5s", "group_wait": "0s", "group_interval": "0s",
                  "rules": {"backlog": self.rule},
                  "channels": {key: {"rules": "backlog", **fields} for key, fields in channels.items()}}
        self.settings = {"node": {"name": name}, "http": {"port": 0}, "alerts": alerts,
                         "store": {"file": "store.sqlite", "timeout": "30s"}, **sections}
        self.start()

    def save(self):
        return self.test.write(f"{self.name}.yaml", json.dumps(self.settings))

    def start(self):
        self.process, self.log = self.test.spawn(self.name, TROUPE, "node", "--config", self.save())
        eventually(lambda: self.process.poll() is not None or "listens on" in self.log())
        assert self.process.poll() is None, self.log()
        self.url = re.search(r"listens on (\S+)", self.log())[1]

    def set_firing(self, is_firing):
        self.rule["threshold"] = 0 if is_firing else 1e15
        self.save()
        self.process.send_signal(signal.SIGHUP)

    def text(self, path):
        token = (self.test.folder / ".local/state/troupe/token").read_text().strip()
        request = urllib.request.Request(self.url + path, headers={"Authorization": f"Bearer {token}"})
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request) as response:
            return response.read().decode()

    def get(self, path="/v1/alerts"):
        return json.loads(self.text(path))

    def firing(self):
        return [each for each in self.get()["alerts"] if each["rule"] == "backlog"]

    def is_done(self):
        return not self.firing() and not any(each["waiting"] for each in self.get()["channels"])

    def command(self, *arguments, fails=False):
        done = subprocess.run([TROUPE, "alerts", *arguments, "--node", self.url], env=self.test.environment,
                              capture_output=True, text=True)
        assert (done.returncode != 0) == fails, done
        return done.stdout + done.stderr

    def has_port(self, port):
        sockets = subprocess.check_output(["ss", "-Htnp", f"sport = :{port}"], text=True)
        return f"pid={self.process.pid}," in sockets


class Channels(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.environment = {"HOME": str(self.folder), "PATH": os.environ["PATH"]}

    def write(self, name, text):
        (self.folder / name).write_text(text, encoding="utf-8")
        return str(self.folder / name)

    def spawn(self, name, *command):
        log = self.folder / f"{name}.log"
        with log.open("w") as output:
            process = subprocess.Popen(command, stdout=output, stderr=output, cwd=self.folder, env=self.environment)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process, log.read_text

    def alertmanager(self):
        """Returns its channel, and the receiver that it notifies in turn."""
        receiver, address = Receiver(self), f"127.0.0.1:{free_port()}"
        self.write("alertmanager.yml", json.dumps({
            "route": {"receiver": "test", "group_wait": "0s", "group_interval": "1s"},
            "receivers": [{"name": "test", "webhook_configs": [{"url": receiver.url}]}]}))
        self.write("web.yml", json.dumps({"basic_auth_users": {"node": BCRYPT_OF_SECRET}}))
        _, log = self.spawn("alertmanager", "prometheus-alertmanager", "--config.file=alertmanager.yml",
                            "--web.config.file=web.yml",
                            "--storage.path=data", f"--web.listen-address={address}", "--cluster.listen-address=")
        eventually(lambda: "Listening on" in log())
        return {"type": "alertmanager", "url": f"http://{address}", "user": "node",
                "secret_file": self.write("password", SECRET)}, receiver

    def webhook(self, receiver, **fields):
        key = self.write("key", "\ufeffwhsec_" + base64.b64encode(SECRET.encode()).decode() + "\r\n")
        return {"type": "webhook", "url": receiver.url, "secret_file": key, **fields}

    def mails_of_cluster(self, kills_sender):
        mail, (manager, forwarded) = MailServer(self), self.alertmanager()
        timeout = {"timeout": "3s" if kills_sender else "25s"}
        channels, cluster = {"mail": mail.channel | timeout, "manager": manager | timeout}, {"listen": "127.0.0.1:0"}
        nodes = [Node(self, "n1", channels, cluster=cluster)]
        cluster = {**cluster, "join": nodes[0].get("/v1/cluster")["address"]}
        nodes += [Node(self, name, channels, cluster=cluster) for name in ("n2", "n3")]
        for node in nodes:
            eventually(lambda: [each["state"] for each in node.get("/v1/cluster")["members"]] == ["up"] * 3)

        def kill_sender(port):
            if kills_sender and len(nodes) == 3:
                [sender] = [node for node in nodes if node.has_port(port)]
                nodes.remove(sender)
                sender.process.kill()
                sender.process.wait()

        mail.before_reply = kill_sender
        for node in list(nodes):
            node.set_firing(True)
        eventually(lambda: mail.mails and forwarded.accepted)
        eventually(lambda: {node.name for node in nodes} <= set(nodes[0].firing()[0]["nodes"]))
        for node in nodes:
            node.set_firing(False)
        eventually(lambda: nodes[0].is_done() and len(forwarded.accepted) > 1)
        alerts = [alert for each in forwarded.accepted for alert in each["alerts"]]
        self.assertEqual([each["status"] for each in alerts], ["firing", "resolved"])
        self.assertEqual(alerts[0]["fingerprint"], alerts[1]["fingerprint"])
        self.assertRegex(mail.mails[0]["Subject"], r"^\[FIRING:1\] critical: =1\+1 <!channel> <b>ü&")
        self.assertRegex(mail.mails[-1]["Subject"], r"^\[RESOLVED\]")
        self.assertEqual(mail.mails[-1]["In-Reply-To"], mail.mails[0]["Message-ID"])
        return [each["Message-ID"] for each in mail.mails]

    def test_three_nodes_send_one_firing_and_one_resolved(self):
        self.assertEqual(len(self.mails_of_cluster(kills_sender=False)), 2)

    def test_another_node_repeats_the_mail_of_a_killed_sender_with_its_identity(self):
        ids = self.mails_of_cluster(kills_sender=True)
        self.assertEqual(ids[0], ids[1])
        self.assertEqual(len(set(ids)), 2)

    def test_alertmanager_gets_a_password_and_a_proxy_gets_a_token(self):
        (manager, _), proxy = self.alertmanager(), Receiver(self)
        token = {key: value for key, value in manager.items() if key != "user"}
        node = Node(self, "n1", {"right": manager, "wrong": manager | {"user": "other"}, "token": token,
                                 "proxy": token | {"url": proxy.url}})
        node.command("test", "right")
        self.assertIn("401; check user and secret_file", node.command("test", "wrong", fails=True))
        self.assertIn("401; give user", node.command("test", "token", fails=True))
        node.command("test", "proxy")
        self.assertEqual(proxy.attempts[0].headers["Authorization"], f"Bearer {SECRET}")

    def test_a_mail_server_hears_a_full_name_and_its_reason_is_shown_without_secrets(self):
        mail = MailServer(self)
        node = Node(self, "n1", {"usual": mail.channel, "short": mail.channel | {"url": mail.channel["url"] + "/n1"}})
        node.command("test", "usual")
        self.assertEqual(set(mail.greetings), {"shop.invalid"})
        self.assertIn("answered 504: 5.5.2 a full domain name is needed", node.command("test", "short", fails=True))
        for reply, shown in [("550-5.1.1 <b@shop.invalid> is\r\n550 unknown", "550: 5.1.1 ADDRESS is unknown\n"),
                             (f"550 {SECRET} is wrong", "550\n"), ("550" + " word" * 90, "550:" + " word" * 40 + " ...\n")]:
            mail.recipient_reply = reply
            self.assertIn(f"answered {shown}", node.command("test", "usual", fails=True))
        mail.login_reply = f"535 5.7.8 {base64.b64encode(SECRET.encode()).decode()} is wrong"
        self.assertIn("answered 535: 5.7.8 for the login\n", node.command("test", "usual", fails=True))

    def test_each_threat_pages_and_is_left_to_a_person(self):
        pager = PagerDuty(self)
        node = Node(self, "n1", {"journal": {"type": "log", "rules": "threat"}, "on_call": {
            "type": "pagerduty", "url": f"{pager.url}/v2/enqueue", "secret_file": self.write("routing", SECRET),
            "rules": "threat"}})
        # The default rule, with another source.
        threat = {"event": "", "metric": "troupe_alert_notifications_total", "by": "channel", "keep_firing": "0s"}
        for threshold, event in ((-1, "alert_firing"), (1e9, "alert_resolved")):
            node.settings["alerts"]["rules"]["threat"] = threat | {"threshold": threshold}
            node.set_firing(False)
            eventually(lambda: event in node.log() and node.is_done())
        self.assertEqual([each["event_action"] for each in pager.accepted], ["trigger"] * 2)
        self.assertEqual(len({each["dedup_key"] for each in pager.accepted}), 2)

    def test_a_notification_outlasts_an_outage_of_its_channel_and_sigkill(self):
        hook = Webhook(self, *[503] * 100)
        node = Node(self, "n1", {"hook": self.webhook(hook, timeout="3s")})
        node.set_firing(True)
        eventually(lambda: "channel hook: the receiver answered 503" in node.text("/health"))
        node.process.kill()
        node.process.wait()
        hook.script.clear()
        node.start()
        eventually(lambda: hook.accepted)
        self.assertEqual(len({(each.headers["webhook-id"], each.raw) for each in hook.attempts}), 1)

    def test_a_failing_channel_that_was_removed_degrades_the_node_no_longer(self):
        node = Node(self, "n1", {"hook": self.webhook(Webhook(self, *[503] * 100))})
        node.set_firing(True)
        eventually(lambda: "channel hook" in node.text("/health"))
        node.process.kill()
        node.process.wait()
        node.settings["alerts"]["channels"] = {"journal": {"type": "log", "enabled": "TRUE"}}
        node.start()
        eventually(lambda: "alert_firing" in node.log())
        self.assertNotIn("channel hook", node.text("/health"))

    def test_receivers_that_throttle_fail_or_hang_get_all_in_order_and_no_secret_is_shown(self):
        pager, chat, hook = PagerDuty(self, 500), Slack(self, 429), Webhook(self, "hang")
        strict, other = PagerDuty(self, 400), Webhook(self)
        pagerduty = {"type": "pagerduty", "secret_file": self.write("routing", SECRET)}
        node = Node(self, "n1", {
            "on_call": {**pagerduty, "url": f"{pager.url}/v2/enqueue"},
            "strict": {**pagerduty, "url": f"{strict.url}/v2/enqueue"},
            "chat": {"type": "slack", "url_file": self.write("slack", f"{chat.url}/services/{SECRET}\n")},
            "hook": self.webhook(hook, timeout="2s"), "x" * 64: self.webhook(other, severities=["info", "error"])})
        node.set_firing(True)
        eventually(lambda: chat.attempts)
        node.set_firing(False)
        eventually(node.is_done)
        self.assertEqual([each["event_action"] for each in pager.accepted], ["trigger", "resolve"])
        self.assertEqual(len({each.body["dedup_key"] for each in pager.attempts}), 1)
        self.assertEqual([each["text"].split()[0] for each in chat.accepted], ["[FIRING:1]", "[RESOLVED]"])
        self.assertEqual([each["type"] for each in hook.accepted], ["alerts.firing", "alerts.resolved"])
        self.assertEqual((len(strict.attempts), len(other.attempts)), (2, 0))
        self.assertIn("notification_rejected", node.command("list"))
        for text in (node.log(), *map(node.text, ("/v1/alerts", "/v1/alerts/history", "/health", "/metrics"))):
            self.assertNotIn(SECRET, text)

    def test_mail_needs_trusted_tls_and_waits_while_its_recipient_is_rejected(self):
        plain, secure = MailServer(self, None), MailServer(self, "implicit")
        node = Node(self, "n1", {"plain": plain.channel, "secure": secure.channel,
                                 "untrusted": {**secure.channel, "ca_file": plain.channel["ca_file"]}})
        self.assertIn("no STARTTLS", node.command("test", "plain", fails=True))
        self.assertIn("certificate", node.command("test", "untrusted", fails=True))
        secure.recipient_reply = "554 no relay"
        node.set_firing(True)
        eventually(lambda: "answered 554" in node.text("/health"))
        secure.recipient_reply = "250 OK"
        node.command("test", "secure")
        eventually(lambda: len(secure.mails) == 2)
        self.assertEqual(plain.mails, [])

    def test_a_rejected_recipient_is_reported_and_holds_back_nobody_else(self):
        mail = MailServer(self)
        mail.replies_by_address["a@shop.invalid"] = "550-no such\r\n550 user"
        node = Node(self, "n1", {"mail": mail.channel})
        self.assertIn("except recipient 1 (550) of", node.command("test", "mail", fails=True))
        node.set_firing(True)
        eventually(lambda: len(mail.mails) == 2)
        node.set_firing(False)
        eventually(node.is_done)
        self.assertEqual(mail.recipients, [["b@shop.invalid"]] * 3)
        self.assertIn("recipient 1 (550)", node.command("history"))
        eventually(lambda: "notification_rejected" in node.command("list"))

    def test_a_mail_waits_a_while_for_a_deferred_recipient_and_comes_once(self):
        mail = MailServer(self)
        mail.replies_by_address["b@shop.invalid"] = "451 try later"
        node = Node(self, "n1", {"mail": mail.channel})
        self.assertIn("except recipient 2 (451) of", node.command("test", "mail", fails=True))
        node.set_firing(True)
        eventually(lambda: "defers" in node.log())
        mail.replies_by_address.clear()
        eventually(lambda: len(mail.mails) == 2)
        self.assertEqual(mail.recipients, [["a@shop.invalid"], ["a@shop.invalid", "b@shop.invalid"]])

    def test_a_mail_server_that_hangs_does_not_hold_up_the_stop(self):
        mail, hangs, is_over = MailServer(self), threading.Event(), threading.Event()
        mail.before_reply = lambda port: hangs.set() or is_over.wait()
        self.addCleanup(is_over.set)
        node = Node(self, "n1", {"mail": mail.channel})
        node.set_firing(True)
        eventually(hangs.is_set)
        node.process.terminate()
        self.assertEqual(node.process.wait(), 0)
        self.assertNotIn("actors_left_behind", node.log())

    def test_a_mail_that_is_under_way_at_a_stop_is_not_sent_again(self):
        mail, arrived = MailServer(self), threading.Event()
        node = Node(self, "n1", {"mail": mail.channel}, node={"drain_time": "2m"})
        # The server is slower than a cancellation, which takes up to a second.
        mail.before_reply = lambda port: arrived.set() or has_ended_within(node.process, 3)
        node.set_firing(True)
        eventually(arrived.is_set)
        node.process.terminate()
        self.assertEqual(node.process.wait(), 0)
        self.assertNotIn("notification_failed", node.log())
        node.start()
        events = node.get("/v1/alerts/history?rule=backlog")["events"]
        self.assertEqual([each["event"] for each in events], ["firing", "sent"])
        self.assertEqual(len(mail.mails), 1)

    def test_a_silence_mutes_until_it_is_ended_and_the_history_has_no_formula(self):
        node = Node(self, "n1", {"journal": {"type": "log"}})
        self.assertIn("there is no rule", node.command("silence", "baklog", fails=True))
        node.command("silence", "back*", "--reason", 'a"\r\n=1')
        node.command("silence", "backlog", "--label", "@SUM(1)=2")
        node.set_firing(True)
        eventually(node.firing)
        self.assertIn("muted by silence", node.command("list"))
        node.command("unsilence", node.get()["silences"][0]["id"])
        eventually(lambda: "alert_firing" in node.log() and '"sent"' in node.text("/v1/alerts/history"))
        rows = [row for row in csv.DictReader(node.command("history", "--csv").splitlines()) if "back" in row["rule"]]
        self.assertEqual([row["event"] for row in rows], ["silenced", "silenced", "firing", "unsilenced", "sent"])
        self.assertEqual(rows[1]["labels"], "'@SUM(1)=2")


if __name__ == "__main__":
    logging.getLogger("mail.log").setLevel(logging.ERROR)
    unittest.main()
