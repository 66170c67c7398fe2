"""Inputs that are read again. TROUPE_KILLS=100 is the full count, and TROUPE_SEED repeats its choices."""

import contextlib
import http.server
import json
import os
import random
import sqlite3
import subprocess
import threading
import time

from made_up_traffic import START, connection, scan
from mock_cluster import MockCluster
from pseudonyms_test import INPUT, KEY, LISTED, command, execute, prepare, pseudonym
from running_node import Node, eventually, main

SETTINGS = INPUT | {'learning.enabled': 'true'}


def append(folder, lines):
    with open(folder / 'conn.log', 'ab') as log:
        log.write(b''.join(line + b'\n' for line in lines))


def contacts(hosts, second=0):
    return [connection(second, host, LISTED, 8443) for host in hosts]


def findings(folder):
    listed = json.loads(command(folder, 'findings', 'list', '--json', key={}))
    return {each['source']: each['count'] for each in listed}


def positions(folder):
    return [offset for offset, in execute(folder, 'SELECT bytes FROM detection_logs')]


def await_checkpoint(folder):
    eventually(lambda: positions(folder) == [(folder / 'conn.log').stat().st_size], 180)


@contextlib.contextmanager
def failing_writes(folder, table):
    execute(folder, f"CREATE TRIGGER no_room BEFORE INSERT ON {table} BEGIN SELECT raise(ABORT, 'disk is full'); END")
    yield
    execute(folder, 'DROP TRIGGER no_room')


@contextlib.contextmanager
def webhook():
    """Yields its settings, and the hosts of which it was notified."""
    hosts = set()

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            with contextlib.suppress(ConnectionError, ValueError):  # The sender was killed.
                body = json.loads(self.rfile.read(int(self.headers['Content-Length'])))
                hosts.update(alert['labels'].get('host') for alert in body['data']['alerts'])
                self.wfile.write(b'HTTP/1.0 204 No Content\r\n\r\n')

    with http.server.ThreadingHTTPServer(('127.0.0.1', 0), Handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        channel = {'type': 'webhook', 'url': f'http://127.0.0.1:{server.server_port}', 'secret_file': 'key'}
        yield {f'alerts.channels.hook.{name}': value for name, value in channel.items()}, hosts
        server.shutdown()


def test_kills_leave_each_threat_its_finding_its_story_and_its_notification(folder):
    kills, seed = int(os.environ.get('TROUPE_KILLS', 1)), int(os.environ.get('TROUPE_SEED', random.randrange(10**6)))
    print('seed', seed, flush=True)
    rng, hosts, behind = random.Random(seed), set(), 0
    prepare(folder)
    with webhook() as (channel, notified):
        settings = SETTINGS | channel | {'alerts.group_wait': '0s', 'alerts.group_interval': '0s'}
        for step in range(kills):
            scanner, caller = f'10.1.0.{step}', f'10.5.0.{step}'
            hosts |= {scanner, caller}
            append(folder, scan(20 * step, scanner) + contacts([caller], 20 * step + 1))
            with Node(folder, settings) as node:  # The end of this block is SIGKILL, often amid the first checkpoint.
                start = time.monotonic()
                node.wait_for(f'threat_detected.*source={caller} ')
                time.sleep(max(0, start + rng.choice([rng.uniform(0, 2), rng.uniform(0.9, 1.1)]) - time.monotonic()))
            behind += positions(folder) != [(folder / 'conn.log').stat().st_size]
        with Node(folder, settings | {'alerts.interval': '1s'}) as node:
            await_checkpoint(folder)
            counts = findings(folder)
            assert set(counts) == hosts, hosts - set(counts)
            eventually(lambda: hosts <= notified)
            eventually(lambda: hosts <= {each['host'] for each in node.json('/v1/threats/hosts?top=1000')['hosts']})
    print(f'{kills} kills, {behind} of them before a checkpoint had ended: each of {len(hosts)} threats has its finding and '
          f'is notified; findings count {sum(counts.values()) - len(hosts)} repeats')


def test_a_failing_store_holds_the_position_back_and_pauses_a_log_that_is_later_replaced(folder):
    hosts = [f'10.5.0.{host}' for host in range(1, 7)]
    prepare(folder)
    command(folder, 'store', 'migrate', key={})
    with Node(folder, SETTINGS | {'learning.max_backlog': 2}) as node:
        with failing_writes(folder, 'learning_findings'):
            append(folder, contacts(hosts[:5]))
            eventually(lambda: 'positions wait for the store' in node.health() and 'reading pauses' in node.health())
            append(folder, contacts(hosts[5:]))
            time.sleep(1.5)
            assert 'disk is full' in node.health() and positions(folder) == [] and node.json('/v1/threats')['records'] == 5
        await_checkpoint(folder)
        assert 'store' not in str(node.json('/v1/threats')['problems'])
    others = [host.replace('10.5.', '10.7.') for host in hosts]
    (folder / 'conn.log').unlink()
    append(folder, contacts(others))  # It has the same size.
    with Node(folder, SETTINGS) as node:
        node.wait_for('log_rotated_away')
        assert node.stop() == 0
    assert findings(folder) == dict.fromkeys(hosts + others, 1)


def test_a_stop_waits_for_the_store_to_take_its_threats(folder):
    prepare(folder)
    command(folder, 'store', 'migrate', key={})
    with Node(folder, SETTINGS | {'store.timeout': '300ms'}) as node:
        with contextlib.closing(sqlite3.connect(folder / 'troupe/store.sqlite', timeout=60)) as other_writer:
            other_writer.execute('BEGIN IMMEDIATE')
            append(folder, contacts(['10.5.0.1']))
            eventually(lambda: 'positions wait for the store' in node.health())
            node.process.terminate()
            node.wait_for('node_stopping')
            with contextlib.suppress(subprocess.TimeoutExpired):
                node.process.wait(4)
        assert node.process.wait(60) == 0
    assert findings(folder) == {'10.5.0.1': 1}


def test_lines_that_are_read_again_after_a_restore_bring_back_all_but_the_erased(folder):
    hosts = ['10.5.0.1', 'fd00::2', '10.5.0.3', '10.5.0.4']
    prepare(folder)
    command(folder, 'store', 'migrate')
    command(folder, 'store', 'backup', 'backup')
    append(folder, contacts(hosts))
    command(folder, 'privacy', 'erase', hosts[0], key={})
    command(folder, 'privacy', 'erase', hosts[1])
    command(folder, 'privacy', 'erase', pseudonym(folder, hosts[2]))
    command(folder, 'store', 'restore', 'backup')
    with Node(folder, SETTINGS | KEY) as node:
        await_checkpoint(folder)
        assert node.json('/v1/threats')['dropped']['erased'] == 3
        assert list(findings(folder)) == [pseudonym(folder, hosts[3])]
        append(folder, contacts(hosts[:1], time.time() - START))
        node.wait_for(f'threat_detected.*source={hosts[0]}')


def test_the_next_owner_of_a_partition_reports_only_what_the_topic_has_and_the_store_lacks(folder):
    prepare(folder)
    with MockCluster({'flows': 1, 'troupe-alerts': 1}) as cluster, contextlib.ExitStack() as outage:
        settings = cluster.settings() | {'detection.topic': 'flows', 'detection.replay': '1m', 'learning.enabled': 'true'}
        cluster.produce('flows', scan(0, '10.1.0.1'))
        with Node(folder, settings) as node:
            node.wait_for('threat_detected')
            eventually(lambda: positions(folder) == [40], 180)
            outage.enter_context(failing_writes(folder, 'learning_findings'))
            for second in 600, 1200, 1800:
                cluster.produce('flows', scan(second, '10.1.0.2', range(second, second + 100)))
            eventually(lambda: node.metric('troupe_kafka_records_total') == 340)
            assert node.stop() == 0
        assert cluster.committed('flows') <= 40
        outage.close()
        with Node(folder, settings):
            eventually(lambda: cluster.committed('flows') > 40 and positions(folder) == [340], 180)
        assert findings(folder) == {'10.1.0.1': 1, '10.1.0.2': 1} and len(cluster.records('troupe-alerts')) == 2


if __name__ == '__main__':
    main(globals())
