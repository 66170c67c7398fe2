"""The isolation forest: fitted by a command or by a node, stored, shadowed and rolled out."""

import contextlib
import json
import random
import re
import sqlite3
import urllib.request

from made_up_traffic import connection, scan
from netflow_exporter import send_netflow
from own_postgresql import own_postgresql
from running_node import Node, eventually, main, run


def office(count):
    rng = random.Random(count)
    for second in range(count):
        flow = json.loads(connection(second, f'10.5.0.{rng.randrange(50)}', f'10.6.0.{rng.randrange(50)}', 443))
        flow['id.orig_p'] += second  # The same ports within 2 s would be a second sensor's copy.
        for name in 'duration', 'orig_pkts', 'resp_pkts', 'orig_ip_bytes', 'resp_ip_bytes':
            flow[name] *= round(rng.gauss(20, 3))
        yield json.dumps(flow).encode()


SCAN = b'\n'.join(scan(0, '10.1.0.1'))


def train(folder, lines, output='office.forest'):
    (folder / 'office.log').write_bytes(b'\n'.join(lines))
    return run(folder, 'train', 'forest', 'office.log', '--output', output)


def forest_in(report):
    return next(engine for engine in report['engines'] if engine['name'] == 'forest')


def test_the_command_needs_2048_flows_leaves_attacks_out_and_repeats_itself(folder):
    short = train(folder, office(2047))
    assert short.returncode == 3 and 'has 2047' in short.stderr and not (folder / 'office.forest').exists()
    assert 'one of the recordings' in train(folder, office(2048), 'office.log').stderr
    assert 'without 26 that' in train(folder, [SCAN, *office(2048)]).stdout
    assert train(folder, office(2048), 'first').returncode == train(folder, office(2048), 'second').returncode == 0
    assert (folder / 'first').read_bytes() == (folder / 'second').read_bytes()


def test_a_forest_from_the_registry_is_shadowed_promoted_kept_and_rolled_back(folder):
    def order(*words):
        return run(folder, *words, '--node', node.url)

    def incident():
        return node.json('/v1/detect?explain=true', SCAN)['incidents'][0]

    train(folder, office(3000))
    (folder / 'request').write_bytes(SCAN)
    with_forest = json.loads(run(folder, 'detect', 'request', '--format', 'jsonl', '--explain',
                                 '--set', f'detection.forest_model={folder}/office.forest').stdout)
    assert 'log2 of isolation' in str(with_forest)
    with Node(folder, {'detection.enabled': 'true'}) as node:
        without = incident()
        assert 'isolation' not in str(without)
        assert order('models', 'add', 'forest', 'office.forest', '--version', '1').returncode == 0
        assert order('rollout', 'start', 'forest', '1', '--shadow').returncode == 0
        eventually(lambda: incident() == without
                   and re.search(r'suspects [1-9]\d*, abstains on 0', order('rollout', 'examples', 'forest').stdout))
        assert order('rollout', 'promote', 'forest').returncode == 0
        eventually(lambda: incident() == with_forest)
        assert node.stop() == 0
    with Node(folder, {'detection.enabled': 'true'}) as node:
        assert incident() == with_forest
        assert order('rollout', 'rollback', 'forest').returncode == 0
        eventually(lambda: incident() == without)


def test_with_a_key_of_pseudonyms_the_examples_of_a_shadow_name_no_host(folder):
    def order(*words):
        return run(folder, *words, '--node', node.url).stdout

    train(folder, office(3000))
    (folder / 'key').touch(0o600)
    (folder / 'key').write_text('key' * 8)
    with Node(folder, {'detection.enabled': 'true', 'privacy.pseudonym_key_file': 'key'}) as node:
        order('models', 'add', 'forest', 'office.forest', '--version', '1')
        order('rollout', 'start', 'forest', '1', '--shadow')
        eventually(lambda: node.json('/v1/detect', SCAN) and 'suspects' in order('rollout', 'examples', 'forest'))
        assert '10.1.0.1' not in order('rollout', 'examples', 'forest')


def test_a_damaged_file_is_named_and_detection_goes_on(folder):
    train(folder, office(2048))
    (folder / 'cut').write_bytes((folder / 'office.forest').read_bytes()[:50_000])
    reason = f'{folder}/cut: the forest is cut or damaged'
    command = run(folder, 'detect', 'office.log', '--set', f'detection.forest_model={folder}/cut')
    assert command.returncode == 0 and reason in command.stderr
    with Node(folder, {'detection.enabled': 'true', 'detection.forest_model': folder / 'cut'}) as node:
        assert reason in node.health() and node.json('/v1/detect', SCAN)['incident_count'] == 1
        for file, defect in ('cut', 'cut or damaged'), ('office.log', 'no forest of Troupe'):
            assert defect in run(folder, 'models', 'add', 'forest', file, '--version', '1', '--node', node.url).stderr


def test_the_fit_of_a_node_survives_a_kill_and_a_damaged_one_is_replaced(folder):
    def execute(statement):
        with contextlib.closing(sqlite3.connect(folder / 'troupe/store.sqlite', timeout=60)) as store, store:
            return store.execute(statement).fetchall()

    def abstentions_in(count):
        send_netflow(node, [(f'10.5.0.{index % 50}', f'10.6.0.{index // 50}', 443) for index in range(count)])
        return forest_in(node.json('/v1/threats'))['abstentions']

    with Node(folder, {'detection.netflow': 0}) as node:
        assert node.request('/v1/threats/forest')[0] == 400
        assert abstentions_in(2100) == 2048
        stored = eventually(lambda: execute('SELECT forest FROM detection_forests'))
    with Node(folder, {'detection.netflow': 0}) as node:
        assert abstentions_in(30) == 0
        request = urllib.request.Request(node.url + '/v1/threats/forest', headers=node.login)
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request) as response:
            assert [(response.read(),)] == stored
    execute('UPDATE detection_forests SET forest = substr(forest, 1, 999), flows = 1000000')
    with Node(folder, {'detection.netflow': 0}) as node:
        eventually(lambda: 'the forest of netflow is fitted anew' in node.health())
        assert abstentions_in(2100) == 2048
        assert node.stop() == 0
    assert execute('SELECT forest FROM detection_forests') == stored


def test_the_roles_of_hosts_survive_a_restart_until_they_are_erased(folder):
    def execute(statement):
        with contextlib.closing(sqlite3.connect(folder / 'troupe/store.sqlite', timeout=60)) as store, store:
            return store.execute(statement).fetchall()

    def export():
        return run(folder, 'privacy', 'export', '192.0.2.25', '--node', node.url).stdout

    settings = {'detection.netflow': 0, 'detection.home': '[private, 192.0.2.0/24]'}
    with Node(folder, settings) as node:
        send_netflow(node, [(client, '192.0.2.25', 25) for client in ('10.5.0.1', '10.5.0.2', '198.51.100.3')])
        assert node.stop() == 0
    assert execute('SELECT host, peer FROM detection_past ORDER BY 1, 2') == [
        ('10.5.0.1', ''), ('10.5.0.1', '192.0.2.25'), ('10.5.0.2', ''), ('10.5.0.2', '192.0.2.25'), ('192.0.2.25', ''),
        ('198.51.100.3', ''), ('198.51.100.3', '192.0.2.25')]
    execute("UPDATE detection_past SET format = 3 WHERE host = '10.5.0.2'")
    with Node(folder, settings) as node:
        in_memory_and_store = export()
        assert 'target_clients 2, mail_server 1' in in_memory_and_store and 'mail_server=' in in_memory_and_store
        send_netflow(node, [('10.5.0.2', '192.0.2.25', 25)])
        assert run(folder, 'privacy', 'erase', '192.0.2.25', '--node', node.url).returncode == 0
        assert 'mail_server' not in export()
        assert node.stop() == 0
    assert execute('SELECT host, peer, format FROM detection_past ORDER BY 1') == [
        ('10.5.0.1', '', 2), ('10.5.0.2', '', 3), ('198.51.100.3', '', 2)]


def test_a_beacon_and_its_story_go_on_after_a_restart_until_they_are_erased(folder):
    def follow(numbers):
        with open(folder / 'conn.log', 'ab') as log:
            log.write(b''.join(connection(600 * each, '10.5.0.1', '198.51.100.9', 7000) + b'\n' for each in numbers))

    def stored_signs():
        with contextlib.closing(sqlite3.connect(folder / 'troupe/store.sqlite', timeout=60)) as store:
            return [facts for facts, in store.execute("SELECT facts FROM detection_past WHERE service LIKE 'sign/%'")]

    def rhythms():
        return [facts for facts in stored_signs() if 'detector=rhythm ' in facts]

    settings = {'detection.logs': '[conn.log]'}
    follow(range(12))
    with Node(folder, settings) as node:
        eventually(lambda: node.metric('troupe_detection_records_total') == 12)
        story = node.json('/v1/threats/hosts')['hosts'][0]['signs']
        assert node.stop() == 0
    weak, = rhythms()
    with Node(folder, settings) as node:
        assert eventually(lambda: node.json('/v1/threats/hosts')['hosts'])[0]['signs'] == story
        follow(range(12, 20))
        alert, = eventually(lambda: node.json('/v1/threats')['incidents'])
        assert alert['id'] == json.loads(run(folder, 'detect', '--format', 'jsonl', 'conn.log').stdout)['id']
        assert node.stop() == 0
    assert len(rhythms()) == 1 and weak not in rhythms()
    assert 'detector=rhythm' in run(folder, 'privacy', 'export', '198.51.100.9').stdout
    assert run(folder, 'privacy', 'erase', '198.51.100.9').returncode == 0
    assert stored_signs() == []


def test_on_postgresql_the_past_keeps_its_newest_rows_until_they_expire(folder):
    with own_postgresql(folder) as (store, execute):
        settings = {'detection.netflow': 0, **store}
        with Node(folder, settings) as node:
            send_netflow(node, [(f'10.5.0.{client}', '10.6.0.25', 25) for client in (1, 2, 3)])
            assert node.stop() == 0
        with Node(folder, settings) as node:
            assert 'mail_server 1' in run(folder, 'privacy', 'export', '10.6.0.25', '--node', node.url).stdout
            execute("INSERT INTO detection_past SELECT input, age::text, '', '', '', 1, time_ms - age FROM detection_past, "
                    "generate_series(1, 100000) age WHERE host = '10.6.0.25'")
            send_netflow(node, [('10.5.0.4', '10.6.0.25', 25)])
            assert node.stop() == 0
        assert execute("SELECT count(*), count(*) FILTER (WHERE host LIKE '10.%') FROM detection_past") == '100000|9'
        execute("DELETE FROM detection_past WHERE host NOT LIKE '10.5.%'; UPDATE detection_past "
                "SET time_ms = time_ms - 86400000::bigint * CASE host WHEN '10.5.0.1' THEN 29 ELSE 31 END")
        with Node(folder, settings) as node:
            assert run(folder, 'jobs', 'run', 'retention', '--node', node.url).returncode == 0
            eventually(lambda: execute('SELECT DISTINCT host FROM detection_past') == '10.5.0.1')


if __name__ == '__main__':
    main(globals())
