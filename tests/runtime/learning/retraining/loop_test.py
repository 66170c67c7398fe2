"""From traffic to findings, and from feedback to a better model, with real processes. KILLS is how often a job is killed."""

import contextlib
import glob
import json
import os
import pathlib
import random
import re
import shutil
import socket
import sqlite3
import struct
import subprocess
import time

from made_up_devices import SECRET, agent, capture, door, flood, implant, meter, pump
from made_up_traffic import START, scan_capture
from netflow_test import export
from running_node import Node, Process, arguments_of, eventually, main, run

DISCOVER = '/v1/discover?deadline_ms=50000'
LEASED = "SELECT 1 FROM troupe_leases WHERE name LIKE '%retraining' AND expires_ms > 1000 * unixepoch()"
RULES = 'version: 1\nrules:\n  - name: door_opens\n    when: request matches password=\\S+\n'


class Site:
    """One store, and the commands that work on it."""

    def __init__(self, folder, settings=None):
        self.folder = folder
        self.settings = {'store.timeout': '30s', 'jobs.enabled': 'false', **(settings or {})}

    def start(self, settings=None):
        self.node = Node(self.folder, {**self.settings, 'learning.enabled': 'true', **(settings or {})})
        return self.node

    def call(self, *words, code=0):
        result = run(self.folder, *words)
        assert result.returncode == code, result
        return result.stdout + (result.stderr if code else '')

    def local(self, *words, code=0):
        return self.call(*words, *arguments_of(self.settings), code=code)

    def order(self, *words, code=0):
        return self.call(*words, '--node', self.node.url, code=code)

    def read(self, command, *inputs, options=()):
        for index, content in enumerate(inputs):
            (self.folder / f'input{index}').write_bytes(content)
        self.local(command, *(f'input{index}' for index in range(len(inputs))), '--project', 'plant', *options)

    def findings(self, project='plant'):
        return json.loads(self.local('findings', 'list', '--project', project, '--json'))

    def waiting(self, project, count=1):
        """Returns the findings of the node once there are that many."""
        def listed():
            return [each for each in self.node.json('/v1/findings')['findings'] if each['project'] == project]
        eventually(lambda: len(listed()) >= count)
        return listed()

    def judge(self, findings, *words):
        for each in findings:
            self.local('feedback', str(each['id']), *words)

    def retrain(self, code=0):
        return self.order('jobs', 'run', 'retraining', code=code)

    def status(self, model):
        return next(each for each in self.node.json('/v1/rollouts')['services'] if each['name'] == model)

    def promote(self, model):
        eventually(lambda: self.status(model)['rollout']['phase'] == 'running')
        self.order('rollout', 'promote', model)
        eventually(lambda: self.status(model)['rollout']['phase'] == 'promoted')

    def name(self, traffic, project='trial'):
        response = self.node.json(f'{DISCOVER}&use_cache=false&project={project}', traffic)
        return response['results'][0]['result']['classification']['overall'].get('label')

    def sql(self, statement):
        with contextlib.closing(sqlite3.connect(self.folder / 'troupe/store.sqlite', 30)) as store:
            return store.execute(statement).fetchall()

    def stores(self, text):
        return any(text.encode() in path.read_bytes() for path in self.folder.glob('troupe/store.sqlite*'))


def whole_loop(site):
    assert [site.name(meter(device), 'plant') for device in (1, 2, 2)] == [None] * 3
    found = site.waiting('plant', 2)
    assert sorted(each['target'] for each in found) == ['10.8.0.1', '10.8.0.2']
    site.judge(found[:1], 'right', '--name', 'Meter')
    assert 'not proven better (taught 1, held out 0' in site.retrain()
    site.judge(found[1:], 'right', '--name', 'Meter')
    assert 'is the shadow (taught 1, held out 1, score 1.0 against 0.0' in site.retrain()
    eventually(lambda: site.name(meter(3)) is None and site.status('classifier')['rollout']['copies']['different'])
    assert 'offered already' in site.retrain() and site.status('classifier')['active'] == 'configured'
    site.promote('classifier')
    modbus = (pathlib.Path(__file__).parents[3] / 'captures/modbus_poll.pcap').read_bytes()
    assert [site.name(each) for each in (meter(4), pump(5), modbus)] == ['Meter', None, 'Modbus']
    assert 'no new feedback' in site.retrain()
    return found


def test_the_whole_loop_names_a_protocol_keeps_it_beside_the_next_and_unlearns_what_is_taken_back(folder):
    site = Site(folder)
    with site.start() as node:
        meters = whole_loop(site)
        site.read('classify', pump(6), pump(7))
        site.judge([each for each in site.findings() if each['port'] == 7450], 'right', '--name', 'Pump')
        assert 'held out 2, score 2.0 against 1.0' in site.retrain()
        site.promote('classifier')
        assert [site.name(meter(8)), site.name(pump(8))] == ['Meter', 'Pump']
        site.judge(meters, 'undo')
        assert 'without withdrawn feedback' in site.retrain()
        site.promote('classifier')
        assert [site.name(meter(8)), site.name(pump(8))] == [None, 'Pump']
        assert node.stop() == 0


def test_the_whole_loop_on_postgresql_with_required_signatures(folder):
    tools, options = pathlib.Path(max(glob.glob('/usr/lib/postgresql/*/bin'))), {'cwd': folder}
    if os.getuid() == 0:  # PostgreSQL does not run as root.
        shutil.chown(folder, 'nobody')
        options['user'] = 'nobody'

    def server(tool, *words):
        subprocess.run([tools / tool, '-D', 'data', *words], check=True, stdout=subprocess.DEVNULL, **options)

    server('initdb', '--no-sync', '--no-locale', '-E', 'UTF8', '--auth=trust', '-U', 'troupe')
    server('pg_ctl', '-l', 'log', '-o', f"-F -h '' -k {folder}", 'start')
    try:
        site = Site(folder, {'store.postgresql': f'user=troupe dbname=postgres host={folder}'})
        site.call('models', 'keygen')
        with site.start({'retraining.key_file': 'models.key'}):
            site.order('models', 'trust', 'models.pub')
            whole_loop(site)
            site.order('models', 'verify')
    finally:
        server('pg_ctl', '-m', 'immediate', 'stop')


def test_judged_alerts_end_a_false_alert_and_the_model_still_suspects_an_implant(folder):
    site = Site(folder)
    site.read('detect', *map(agent, range(1, 6)), implant(6), implant(7), flood(1), flood(2))
    for each in site.findings():
        site.judge([each], 'wrong' if each['rule'] == 'rhythm' else 'right')
    with site.start() as node:
        report = site.retrain()
        assert re.search(r'malware: \S+ is the shadow', report) and 'ddos: the candidate is not proven' in report, report
        assert node.json('/v1/detect', agent(8))['incident_count'] == 1
        site.promote('malware')
        assert node.json('/v1/detect', agent(8))['incident_count'] == 0
        assert 'resembles the malware' in str(node.json('/v1/detect', implant(9))['incidents'])


def test_a_run_that_breaks_off_is_completed_and_an_erasure_removes_its_candidate(folder):
    site = Site(folder, {'jobs.lease_time': '3s'})
    site.read('classify', meter(1), meter(2))
    site.judge(site.findings(), 'right', '--name', 'Meter')
    with site.start({'models.require_signatures': 'true', 'jobs.lease_time': '30s'}):
        assert 'set retraining.key_file' in site.retrain(code=1)
    # The version is added, and its shadow does not start.
    site.sql("CREATE TRIGGER fault BEFORE INSERT ON rollout_plans WHEN new.record LIKE '%feedback%' "
             "BEGIN SELECT RAISE(ABORT, 'broken off'); END")
    for _ in range(int(os.environ.get('KILLS', 1))):
        with site.start() as node, Process(folder, 'jobs', 'run', 'retraining', '--node', node.url) as order:
            eventually(lambda: order.process.poll() is not None or site.sql(LEASED))
            time.sleep(random.uniform(0, 0.8))
        eventually(lambda: not site.sql(LEASED))
    with site.start({'jobs.lease_time': '30s'}):
        assert 'broken off' in site.retrain(code=1)
        site.sql('DROP TRIGGER fault')
        assert 'is the shadow' in site.retrain()
        assert site.sql('SELECT removed FROM model_versions') == [(0,)]
        site.order('models', 'verify')
        for subject in '10.8.0.1', '10.7.0.2':  # a server and a client
            site.local('privacy', 'erase', subject)
        assert not site.sql('SELECT 1 FROM learning_examples')
        site.retrain()
        assert site.status('classifier')['rollout']['phase'] == 'ended' and not site.sql('SELECT 1 FROM model_files')


def test_a_node_keeps_all_five_kinds_by_project_and_no_secret(folder):
    site = Site(folder)
    (folder / 'rules.yaml').write_text(RULES)
    with site.start({'detection.rules': 'rules.yaml', 'detection.netflow': '127.0.0.1:0', 'learning.project': 'own',
                     'anomalies.step': '10ms', 'anomalies.watch': '[troupe_detection_dropped_total]'}) as node:
        node.json(DISCOVER + '&project=doors&level=enterprise', door(1))
        node.json(DISCOVER + '&project=doors&assess=true', door(1))
        node.json('/v1/detect?project=doors', door(1))
        node.json('/v1/discover/batch?deadline_ms=50000&project=batch',
                  b'{"inputs": [{"messages": [{"hex": "c75a514d9e"}]}]}')
        assert site.waiting('batch')[0]['rule'] == 'unknown_protocol'
        assert {each['rule'] for each in site.waiting('doors', 5)} == {
            'unknown_protocol', 'format_order', 'cleartext_secret', 'no_encryption', 'door_opens'}
        assert node.request(DISCOVER + '&project=a%20b', door(1))[0] == 400
        port = int(node.json('/v1/threats')['inputs'][0].rpartition(':')[2])
        export(folder, port, '-v', '9')

        def has_noticed_a_burst_of_junk():
            with socket.socket(type=socket.SOCK_DGRAM) as sender:
                for _ in range(next(sizes)):
                    sender.sendto(b'junk', ('127.0.0.1', port))
            time.sleep(2.5)
            return {each['origin'] for each in site.waiting('own')} == {'detection', 'anomalies'}
        sizes = (min(10 ** power - 1, 10000) for power in range(30))
        eventually(has_noticed_a_burst_of_junk)
    assert site.stores('password=****') and not site.stores(SECRET)


def test_commands_keep_all_five_kinds_without_a_node_and_no_secret(folder):
    site = Site(folder)
    site.read('assess', door(1))
    site.read('discover', door(1), options=['--assess'])
    site.read('detect', scan_capture('10.1.0.1', '10.0.0.9'))
    site.read('anomalies', b'time,load\n' + b''.join(b'%d,%d\n' % (START + 60 * row, 900 if row > 390 else 10 + row % 3)
                                                     for row in range(400)))
    counted = [b'\xc7ZQM\x9e' + struct.pack('>H', 9000 if index == 150 else index // 2) for index in range(200)]
    site.read('discover', capture(2, 7311, counted), options=['--level', 'enterprise'])
    counts = {(each['rule'], each['port']): each['count'] for each in site.findings()}
    assert counts == {('unknown_protocol', 7600): 2, ('cleartext_secret', 7600): 2, ('no_encryption', 7600): 2,
                      ('port_scan', 0): 1, ('unusual_load', 0): 1,
                      ('unknown_protocol', 7311): 1, ('format_order', 7311): 1}, counts
    assert not site.stores(SECRET)
    report = site.call('classify', 'input0', '--project', 'plant', '--set', 'store.file=input0/store', code=1)
    assert '10.8.0.2' in report and 'findings were not kept' in report
    assert '--project' in site.call('detect', 'input0', '--project', 'a b', code=2)


def test_nothing_is_kept_until_it_is_switched_on(folder):
    (folder / 'door').write_bytes(door(1))
    assert run(folder, 'assess', 'door').stderr == ''
    with Node(folder, {}) as node:
        node.json(DISCOVER + '&assess=true', door(1))
        assert 'learning.enabled' in node.request(DISCOVER + '&project=plant', door(1))[1]
        assert 'retraining' not in node.request('/metrics')[1] and node.stop() == 0
    assert not (folder / 'troupe/store.sqlite').exists()


if __name__ == '__main__':
    main(globals())
