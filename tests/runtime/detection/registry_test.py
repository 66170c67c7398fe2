"""Commands and the names of flows use the active versions."""

import contextlib
import pathlib
import re
import sqlite3

from made_up_devices import flood, meter
from running_node import Node, eventually, main, run

MODELS = pathlib.Path(__file__).resolve().parents[3] / 'config/models'
NO_STORE = '--set=store.file=absent.sqlite'


def succeed(folder, *words):
    result = run(folder, *words)
    assert result.returncode == 0, result
    return result


def rejection(folder, *words):
    result = run(folder, *words)
    assert result.returncode == 2 and result.stdout == '', result
    return result.stderr


def activate(folder, node, model, *files):
    succeed(folder, 'models', 'add', model, *map(str, files), '--version', '2', '--key', 'models.key', '--node', node.url)
    succeed(folder, 'models', 'activate', model, '2', '--node', node.url)
    eventually(lambda: (model, '2') in ((each['name'], each['active']) for each in node.json('/v1/rollouts')['services']))


def trust_a_new_key(folder, node):
    succeed(folder, 'models', 'keygen')
    succeed(folder, 'models', 'trust', 'models.pub', '--node', node.url)
    return node.json('/v1/models')['keys'][0]['id']


def test_a_promotion_a_rollback_and_a_revocation_reach_detection_and_the_commands(folder):
    def node_knows_meters():
        return 'meter_seen' in node.request('/v1/detect', meter(3))[1]

    for device in 1, 2, 3:
        (folder / f'meter{device}').write_bytes(meter(device))
    (folder / 'rules.yaml').write_text('version: 1\nrules:\n  - name: meter_seen\n    when: protocol in meter\n')
    succeed(folder, 'train', 'classifier', '--add', 'Meter=meter1', '--add', 'Meter=meter2', '--names', 'own.model')
    settings = {'detection.rules': 'rules.yaml', 'store.timeout': '30s'}
    with Node(folder, settings) as node:
        key = trust_a_new_key(folder, node)
        assert not node_knows_meters()
        assert 'active models' not in succeed(folder, 'classify', 'meter3').stderr
        activate(folder, node, 'classifier', MODELS / 'classifier.model', 'own.model')
        eventually(node_knows_meters)
        for *words, name in [('classify', 'Meter'), ('discover', '--mode=fast', 'Meter'),
                             ('detect', '--set=detection.rules=rules.yaml', '--format=jsonl', 'meter_seen')]:
            active = succeed(folder, *words, 'meter3')
            assert name in active.stdout and 'classifier=2' in active.stderr, active
            assert name not in succeed(folder, *words, 'meter3', NO_STORE).stdout
        succeed(folder, 'rollout', 'rollback', 'classifier', '--node', node.url)
        eventually(lambda: not node_knows_meters())
        assert 'Meter' not in succeed(folder, 'classify', 'meter3').stdout
        succeed(folder, 'models', 'activate', 'classifier', '2', '--node', node.url)
        eventually(node_knows_meters)
    with Node(folder, settings) as node:
        assert node_knows_meters()
        succeed(folder, 'models', 'revoke', key, '--node', node.url)
        problem = 'classifier configured names the flows: the active version 2: .*revoked'
        eventually(lambda: re.search(problem, node.health()))
        assert not node_knows_meters() and node.stop() == 0
    assert re.search('classifier: the active version 2: .*revoked', rejection(folder, 'classify', 'meter3'))


def test_a_command_uses_the_active_model_of_an_engine_or_says_why_it_cannot(folder):
    def execute(statement):
        with contextlib.closing(sqlite3.connect(folder / 'troupe/store.sqlite', 30)) as store, store:
            store.execute(statement)

    (folder / 'flood').write_bytes(flood(1))
    assert 'active models' not in succeed(folder, 'detect', 'flood').stderr and not list(folder.rglob('*.sqlite*'))
    assert 'cannot use the active models' in rejection(folder, 'detect', 'flood', f'--set=store.postgresql=host={folder}')
    with Node(folder, {'detection.enabled': 'true', 'store.timeout': '30s'}) as node:
        trust_a_new_key(folder, node)
        activate(folder, node, 'ddos', MODELS / 'ddos.model')
        assert node.stop() == 0
    words = 'detect', 'flood', '--format=jsonl'
    active = succeed(folder, *words, '--set=detection.ddos_model=')
    assert 'ddos=2, malware=configured' in active.stderr
    assert active.stdout == succeed(folder, *words, NO_STORE).stdout
    assert active.stdout != succeed(folder, *words, '--set=detection.ddos_model=', NO_STORE).stdout
    execute("UPDATE model_files SET bytes = replace(bytes, '1', '2')")
    assert 'SHA-256' in rejection(folder, *words)
    execute('DELETE FROM model_versions')
    assert 'the registry has no version 2 of ddos' in rejection(folder, *words)


if __name__ == '__main__':
    main(globals())
