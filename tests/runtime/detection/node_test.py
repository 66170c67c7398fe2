"""The module in a node: requests, rules that change, and models from the registry."""

import gzip
import json
import pathlib
import re
import subprocess

from made_up_traffic import connection, scan, scan_capture
from netflow_exporter import send_netflow
from running_node import PROGRAM, Node, eventually, main, run, within

MODELS = pathlib.Path(__file__).resolve().parents[3] / 'config/models'
SCAN = b'\n'.join(scan(0, '10.1.0.1'))


def test_a_node_has_no_engine_until_a_request_which_finds_what_the_command_finds(folder):
    with Node(folder, {}) as node:
        assert not any(word in node.health() + node.request('/metrics')[1] for word in ('detection', 'ddos', 'kafka'))
        for body in SCAN, gzip.compress(SCAN), scan_capture('10.1.0.1', '10.0.0.9'):
            (folder / 'request').write_bytes(body)
            printed = run(folder, 'detect', '--format', 'jsonl', 'request').stdout
            assert node.json('/v1/detect', body)['incidents'] == [json.loads(printed)]
        assert node.json('/v1/detect?format=eve', SCAN)['incidents'][0]['event_type'] == 'alert'
        assert 'line 41' in str(node.json('/v1/detect', SCAN + b'\n{')['dropped'])
        assert node.request('/v1/detect', b'')[0] == node.request('/v1/detect', b'#fields\tts\n1\t2\n')[0] == 400
        assert node.json('/v1/threats')['incidents'] == []
        assert node.stop() == 0


def test_a_request_explains_the_models_as_the_command_does(folder):
    flood = b'\n'.join(connection(i / 500, f'10.3.{i // 250}.{i % 250}', '10.0.0.9', 80, 'S0') for i in range(3000))
    (folder / 'request').write_bytes(flood)
    explained = [json.loads(run(folder, 'detect', '--explain', '--format', 'jsonl', 'request').stdout)]
    with Node(folder, {}) as node:
        assert node.json('/v1/detect?explain=true', flood)['incidents'] == explained
        assert 'log-odds' in str(explained) and 'log-odds' not in node.request('/v1/detect', flood)[1]
        assert node.request('/v1/detect?explain=perhaps', SCAN)[0] == 400


def test_changed_rules_apply_and_broken_ones_leave_the_earlier(folder):
    def write_rule(condition):
        (folder / 'rules.yaml').write_text(f'version: 1\nrules:\n  - name: six_bytes\n    when: {condition}\n')

    def alerts():
        return node.json('/v1/detect', connection(0, '10.0.0.1', '10.0.0.2', 7777))['incident_count']

    write_rule('target_port in 1')
    with Node(folder, {'detection.rules': 'rules.yaml'}) as node:
        assert alerts() == 0
        write_rule('target_port in 7777')
        eventually(alerts)
        write_rule('colour in red')
        eventually(lambda: 'the earlier rules hold' in node.health())
        assert alerts() == 1
        write_rule('request contains_hex 00 00 00 06')
        eventually(lambda: 'the earlier rules hold' not in node.health())
        capture = (MODELS / '../../tests/captures/modbus_poll.pcap').read_bytes()
        assert 'six_bytes' in node.request('/v1/discover?deadline_ms=50000&level=enterprise', capture)[1]


def test_a_changed_list_applies_and_a_broken_one_leaves_the_earlier(folder):
    def report():
        return node.request('/v1/detect', connection(0, '10.0.0.1', '192.0.2.9', 443))[1]

    with Node(folder, {'detection.indicators': '[c2.txt]'}) as node:
        assert 'without this list' in node.health() and 'listed' not in report()
        (folder / 'c2.txt').write_text('0.0.0.0/0\n192.0.2[.]9\n')
        eventually(lambda: 'listed in c2.txt, line 2' in report())
        (folder / 'c2.txt').write_text('<html>Not found')
        eventually(lambda: 'earlier entries hold' in node.health())
        assert 'line 2' in report()
        (folder / 'c2.txt').write_text('')
        eventually(lambda: 'it has become empty' in node.health())
        assert 'line 2' in report()


def test_a_node_and_a_command_read_the_chosen_column_of_a_list(folder):
    log = connection(0, '10.0.0.1', '192.0.2.9', 443)
    (folder / 'conn.log').write_bytes(log)
    (folder / 'c2.csv').write_text('ip,next hop\n192.0.2.1,192.0.2.9\n')
    unchosen = run(folder, 'detect', 'conn.log', '--indicators', 'c2.csv')
    assert 'listed' not in unchosen.stdout and '--indicator-column' in unchosen.stderr
    chosen = run(folder, 'detect', 'conn.log', '--indicators', 'c2.csv', '--indicator-column', 'next hop')
    assert 'listed in c2.csv' in chosen.stdout and 'columns used: "next hop"; left: "ip"' in chosen.stderr
    with Node(folder, {'detection.indicators': '[c2.csv]', 'detection.indicator_columns': '[c2.csv=2]'}) as node:
        assert 'listed in c2.csv' in node.request('/v1/detect', log)[1]


def test_an_outage_is_listed_but_becomes_no_finding(folder):
    def categories():
        return {each['category'] for each in json.loads(run(folder, 'findings', 'list', '--json').stdout)}

    tries = [connection(second, f'10.3.0.{client}', '10.4.0.1', 443, state)
             for second, state in ((0, 'SF'), (60, 'REJ')) for client in range(1, 13)]
    log = b'\n'.join([*tries, *scan(100, '10.1.0.1'), b''])
    (folder / 'conn.log').write_bytes(log)
    assert 'outage' in run(folder, 'detect', 'conn.log', '--set', 'learning.enabled=true').stdout
    with Node(folder, {'detection.logs': '[conn.log]', 'learning.enabled': 'true'}) as node:
        assert node.json('/v1/detect', log)['incident_count'] == 2
        eventually(lambda: len(node.json('/v1/threats')['incidents']) == 2)
        assert node.stop() == 0
    assert categories() == {'scan'}


def test_a_command_goes_on_without_a_suricata_that_is_missing_fails_or_hangs(folder):
    (folder / 'a; b.pcap').write_bytes(scan_capture('10.1.0.1', '10.0.0.9'))
    (folder / 'own.rules').touch()
    for script, message in [(None, 'no program suricata'), ('echo "E: bad yaml"; exit 3', 'exit code 3 (E: bad yaml)'),
                            ('exec /bin/sleep 600', 'ended after 1 s'), ('exit 0', 'no eve.json')]:
        if script:
            (folder / 'suricata').write_text(f'#!/bin/sh\n{script}\n')
            (folder / 'suricata').chmod(0o755)
        seconds = '1' if 'sleep' in str(script) else '60'
        result = subprocess.run([PROGRAM, 'detect', 'a; b.pcap', '--suricata', 'own.rules', '--suricata-timeout', seconds],
                                cwd=folder, env={**within(folder)['env'], 'PATH': str(folder)},
                                capture_output=True, text=True)
        assert result.returncode == 1 and message in result.stderr and 'port_scan' in result.stdout, result


def test_without_a_model_the_node_is_degraded_and_goes_on_until_the_registry_has_one(folder):
    def order(*words):
        return run(folder, *words, '--node', node.url)

    def abstentions():
        report = node.json('/v1/detect', scan_capture('10.1.0.1', '10.0.0.9'))
        assert report['incident_count'] == 1
        return next(engine['abstentions'] for engine in report['engines'] if engine['name'] == 'ddos')

    (folder / 'cut.model').write_bytes((MODELS / 'ddos.model').read_bytes()[:1000])
    with Node(folder, {'detection.enabled': 'true', 'detection.ddos_model': 'absent.model'}) as node:
        assert 'absent.model' in node.health() and node.json('/health')['status'] == 'degraded'
        assert 'no model for ddos' in order('models', 'add', 'ddos', 'cut.model', '--version', '1').stderr
        assert order('models', 'add', 'ddos', MODELS / 'ddos.model', '--version', '2').returncode == 0
        assert order('rollout', 'start', 'ddos', '2', '--shadow').returncode == 0
        eventually(lambda: abstentions() == 60 and re.search(r'troupe_version_requests_total.*version="2".* [1-9]',
                                                             node.request('/metrics')[1]))
        assert order('rollout', 'promote', 'ddos').returncode == 0
        eventually(lambda: abstentions() < 60 and 'absent.model' not in node.health())
        assert order('rollout', 'rollback', 'ddos').returncode == 0
        eventually(lambda: abstentions() == 60 and 'absent.model' in node.health())
        assert node.stop() == 0


def test_the_log_names_the_rule_that_has_found_a_threat(folder):
    (folder / 'rules.yaml').write_text('version: 1\nrules:\n  - name: odd_port\n    when: target_port in 7777\n')
    with Node(folder, {'detection.netflow': 0, 'detection.rules': 'rules.yaml'}) as node:
        send_netflow(node, [('10.1.0.1', '10.2.0.1', 7777)], True)
        node.wait_for(r'threat_detected.*detector\W+odd_port')


def test_an_erased_host_loses_its_incident_and_its_past_and_another_keeps_them(folder):
    def probe(ports):
        send_netflow(node, [(f'10.1.0.{host}', f'10.2.0.{host}', port) for host in (1, 2) for port in ports], True)
        return {each['source']: each['flows'] for each in node.json('/v1/threats')['incidents']}

    def privacy(order):
        result = run(folder, 'privacy', order, '10.1.0.1')
        assert result.returncode == 0, result
        return result.stdout

    assert run(folder, 'store', 'migrate').returncode == 0
    with Node(folder, {'detection.netflow': 0}) as node:
        assert probe(range(1, 16)) == {'10.1.0.1': 1, '10.1.0.2': 1}
        exported = eventually(lambda: 'port_scan' in (text := privacy('export')) and text)
        assert 'source_hour_flows 15' in exported and '10.1.0.2' not in exported
        assert 'stories of hosts' in exported
        assert len(node.json('/v1/threats/hosts')['hosts']) == 2
        assert node.json('/v1/threats/hosts?host=10.2.0.1')['hosts'][0]['signs'][0]['source'] == '10.1.0.1'
        assert node.request('/v1/threats/hosts?host=printer')[0] == node.request('/v1/threats/hosts?top=0')[0] == 400
        privacy('erase')
        assert '10.1.0.1' not in node.request('/v1/threats/hosts')[1]
        assert not re.search('port_scan|source_hour_flows', privacy('export'))
        assert probe(range(16, 30)) == {'10.1.0.2': 15}


def test_a_followed_log_names_its_unused_field_and_the_names_of_its_peers_are_exported_and_erased(folder):
    def privacy(order, subject):
        result = run(folder, 'privacy', order, subject)
        assert result.returncode == 0, result
        return result.stdout

    questions = [{'ts': 1_700_000_000 + host, 'id.orig_h': f'10.1.0.{host}', 'id.orig_p': 40000, 'id.resp_h': '10.0.0.53',
                  'id.resp_p': 53, 'proto': 'udp', 'query': f'shop{host}.example', 'rcode_name': 'NOERROR',
                  'answers': [f'192.0.2.{host}'], 'vlan': host} for host in (1, 2, 3)]
    (folder / 'dns.log').write_text(''.join(json.dumps(each) + '\n' for each in questions))
    assert run(folder, 'store', 'migrate').returncode == 0
    with Node(folder, {'detection.logs': '[dns.log]'}) as node:
        node.wait_for('log_field_unused.*name=vlan')
        exported = eventually(lambda: '10.1.0.1 knows 192.0.2.1 as shop1.example' in (text := privacy('export', '10.1.0.1'))
                              and text)
        assert 'shop2' not in exported
        assert 'shop2.example' in privacy('export', '192.0.2.2') and '10.1.0.3' in privacy('export', 'shop3.example')
        privacy('erase', '10.1.0.1')
        privacy('erase', 'shop3.example')
        assert 'shop1' not in privacy('export', '192.0.2.1') and 'shop3' not in privacy('export', '10.1.0.3')
        assert 'shop2.example' in privacy('export', '10.1.0.2')


def test_a_wrong_setting_ends_the_start_and_is_named(folder):
    for setting, name in [('rules=absent.yaml', 'detection.rules'), ('silences=[colour=red]', 'detection.silences'),
                          ('netflow=70000', 'detection.netflow'), ('baseline=absent.pcap', 'detection.baseline'),
                          ('topic=flows', 'kafka.brokers'), ('topic=troupe-alerts', 'three different topics')]:
        result = run(folder, 'node', '--set', 'http.port=0', '--set', f'detection.{setting}')
        assert result.returncode == 2 and name in result.stderr, result


if __name__ == '__main__':
    main(globals())
