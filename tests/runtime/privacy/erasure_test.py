"""After an erasure in a cluster of `troupe`, a search finds the subject nowhere."""

import hashlib
import json
import ssl
import subprocess

from installation import free_port, installed
from netflow_exporter import send_netflow
from running_node import Process, arguments_of, eventually, main

HOST, NEIGHBOUR, HOST_6, USER = '203.0.113.7', '203.0.113.71', '2001:db8::77', 'zoe.quartz'
QUERIES = [f'/v1/findings/{number}' for number in range(1, 9)]


def import_findings(site, project='default'):
    lines = [{'timestamp': '2026-12-01T10:00:00.000000+0000', 'event_type': 'alert', 'src_ip': host,
              'dest_ip': '198.51.100.1',
              'alert': {'signature_id': 1, 'signature': 'A scan', 'severity': 1}} for host in (HOST, NEIGHBOUR, HOST_6)]
    (site.folder / 'eve.json').write_text(''.join(json.dumps(line) + '\n' for line in lines))
    site.run('findings', 'import', 'eve.json', '--project', project)
    for finding in json.loads(site.run('findings', 'list', '--project', project, '--json')):
        site.run('feedback', finding['id'], 'wrong', '--user', USER, '--comment', f'like {HOST} and 2001:DB8:0::77')


def discover(node, magic):
    """Messages of an unknown protocol, with the bytes of the host in a field."""
    messages = ''.join(f'{magic}cb007107{number:04x}{number * 7919 % 65536:04x}\n' for number in range(60))
    node.json('/v1/discover?deadline_ms=50000', messages.encode())


def check_erasure(site):
    import_findings(site)
    seed = f'127.0.0.1:{free_port()}'
    common = {'learning.enabled': 'true', 'cache.tier': 'hybrid'}
    saving = {**common, 'cache.save_to': 'absent.cache', 'cache.warm_from': 'absent.cache'}
    absent = site.node('absent', saving)
    first = site.node('first', {**common, 'cluster.listen': seed})
    second = site.node('second', {**common, 'cluster.listen': f'127.0.0.1:{free_port()}', 'cluster.join': seed,
                                  'detection.netflow': 0})
    site.wait_for_nodes(3)
    discover(absent, 'a55a')
    discover(first, 'b66b')
    assert absent.stop() == 0
    send_netflow(second, [(HOST, '198.51.100.2', port) for port in range(1, 61)], are_rejected=True)
    site.run('gate', 'share', 'door', 0, '--reason', f'{USER} has seen {HOST}', '--node', first.url)
    site.run('jobs', 'run', 'learning-report', '--node', first.url)
    eventually(lambda: HOST in first.request('/v1/alerts')[1] and len(site.sql('SELECT model FROM learning_examples')) > 0)
    before = site.places(HOST, *QUERIES)
    assert before >= {'database', 'redis', 'absent.cache', '/v1/cache/entries', '/v1/findings', '/v1/threats',
                      '/v1/alerts'}, before
    exported = site.privacy('export', HOST)
    assert exported['tables'].keys() >= {'learning_findings', 'learning_feedback', 'learning_examples', 'audit log'}
    sources = {name for node in exported['memory'] for name in node['records']}
    assert sources >= {'cache of discovery', 'incidents of detection'}

    for subject in USER, HOST_6:
        assert 'database' in site.places(subject)
    for subject in HOST, USER, HOST_6:
        report = site.privacy('erase', subject)
        assert report['nodes'] == ['first', 'second'] and report['remaining'] == [], report
        assert 'node absent' in [each['name'] for each in report['not_reached']]
        after = site.places(subject, *QUERIES)
        assert after == ({'absent.cache'} if subject == HOST else set()), after
    site.node('absent', saving)
    assert site.places(HOST, *QUERIES) == set()
    assert NEIGHBOUR in site.run('findings', 'list', '--json')
    assert site.sql("SELECT verdict FROM learning_feedback WHERE comment LIKE 'like erased-% and erased-%'") == ['wrong']
    site.run('audit', 'verify')
    site.run('store', 'check')


@installed
def test_an_erased_subject_is_found_nowhere_with_sqlite(site):
    check_erasure(site)


@installed
def test_an_erased_subject_is_found_nowhere_with_postgresql(site):
    check_erasure(site)


@installed
def test_each_table_has_a_declaration_and_personal_data_have_a_time(site):
    site.run('store', 'migrate')
    listed = site.privacy('list')
    tables = {each['name'] for each in listed['data'] if each['medium'] == 'table'}
    stored = set(site.sql("SELECT name FROM sqlite_master WHERE type = 'table'"))
    assert listed['undeclared'] == [] and tables == stored, tables ^ stored
    assert [each['name'] for each in listed['data'] if each['holds'] and not each['kept']] == []


@installed
def test_only_dead_letters_are_erased_without_nodes_and_again_in_a_restore_on_postgresql_and_sqlite(site):
    def field(number, content):
        return bytes([8 * number + 2, len(content)]) + content

    def timer(name, request):
        return field(1, name) + field(3, field(1, request) + field(8, b'its tag is a letter'))

    def exported(name):
        tables = site.privacy('export', name)['tables']
        return [len(tables.get(place, [])) for place in ('pending work of keys', 'dead letters of keys')]

    rows = {'timers': b'\x08\x01' + field(2, timer(b'first', b'ann')) + field(2, timer(b'second', b'bob')),
            f'dead-letter/{1:013}-{1:020}': b'\x08\x01' + field(3, timer(b'third', b'ann'))}
    for literal in "'\\x{}'", "x'{}'":
        site.run('store', 'migrate')
        site.sql("INSERT INTO troupe_leases VALUES ('bells:1', '', 1, 0)")
        for name, value in rows.items():
            site.sql(f"INSERT INTO troupe_values VALUES ('bells:1', '{name}', {literal.format(value.hex())}, 1)")
        site.run('store', 'backup', 'saved')
        site.run('store', 'restore', 'saved')
        assert exported('ann') == [1, 1]
        assert site.privacy('erase', 'ann', code=1)['tables']['dead letters of keys'] == 1
        assert exported('ann') == exported('bob') == [1, 0]
        site.run('store', 'restore', 'saved')
        assert exported('ann') == exported('bob') == [1, 0]
        site.postgresql = None
        site.settings.pop('store.postgresql', None)


@installed
def test_a_node_without_a_store_is_reached_as_well(site):
    node = site.node('plain')
    discover(node, 'a55a')
    assert '--node' in site.run('privacy', 'erase', HOST, code=3)
    assert site.places(HOST) == {'/v1/cache/entries'} and not (site.folder / 'store.sqlite').exists()
    site.privacy('erase', HOST, '--node', node.url)
    eventually(lambda: site.places(HOST) == set())


@installed
def test_with_a_key_no_address_of_a_finding_is_stored(site):
    (site.folder / 'key').write_text('k' * 32)
    site.settings['privacy.pseudonym_key_file'] = 'key'
    import_findings(site)
    assert site.places(HOST) == site.places(HOST_6) == set()
    assert site.privacy('erase', HOST)['tables']['learning_findings'] == 1


def use_key(site, name):
    """Returns its fingerprint."""
    (site.folder / name).write_text(name * 16)
    site.settings['privacy.pseudonym_key_file'] = name
    pseudonym = site.privacy('pseudonym', '192.0.2.0')['pseudonym']
    return hashlib.sha256(f'troupe key 1:{pseudonym}'.encode()).hexdigest()[:16]


def check_restore(site):
    def hosts():
        return site.sql('SELECT source FROM learning_findings')

    assert 'there is no store' in site.run('privacy', 'erase', HOST, code=3)
    import_findings(site)
    site.sql('CREATE TABLE invoices AS SELECT 1 AS x')
    early = site.privacy('hold', 'ben', '--reason', 'case 1')['hold']
    site.run('store', 'backup', 'saved')
    site.sql('INSERT INTO invoices VALUES (2)')
    site.sql(f"DELETE FROM learning_findings WHERE source = '{HOST_6}'")
    site.sql('DELETE FROM learning_feedback')
    for subject in HOST, HOST_6, USER:
        site.privacy('erase', subject)
    site.privacy('release', early)
    for subject in NEIGHBOUR, '*':
        site.privacy('hold', subject, '--reason', 'case 2')
    holds, log, known_hash = site.privacy('list')['holds'], site.actions(), site.run('audit', 'verify').split()[-1]
    for _ in range(2):
        assert site.warnings('store', 'restore', 'saved') == ''
        assert hosts() == [NEIGHBOUR] and site.sql('SELECT count(*) FROM learning_feedback') == ['1']
        assert site.places(HOST) == site.places(HOST_6) == site.places(USER) == set()
        assert site.privacy('list')['holds'] == holds
    assert site.actions() == log + ['store restore'] * 2
    assert site.sql('SELECT x FROM invoices ORDER BY x') == ['1', '2']
    site.run('audit', 'verify', '--known-hash', known_hash)
    site.run('store', 'check')
    site.sql('DELETE FROM privacy_erasures')
    assert 'erase again: 2, 4, 6' in site.warnings('store', 'restore', 'saved') and HOST in hosts()


@installed
def test_a_restore_keeps_erasures_holds_the_audit_log_and_foreign_tables_with_sqlite(site):
    check_restore(site)


@installed
def test_a_restore_keeps_erasures_holds_the_audit_log_and_foreign_tables_with_postgresql(site):
    check_restore(site)


@installed
def test_a_restore_that_mends_or_chains_anew_a_damaged_audit_log_says_so_in_its_record(site):
    site.run('store', 'migrate')
    site.privacy('hold', 'ann', '--reason', 'case 1')
    site.run('store', 'backup', 'saved')
    for damage, problem in [("UPDATE troupe_audit SET action = 'forged'", 'record 1 was changed or moved'),
                            ('DROP TABLE troupe_audit_head', 'it could not be read'),
                            ('DELETE FROM troupe_audit WHERE sequence < 3', 'record 1 is missing')]:
        site.sql(damage)
        assert f'damaged before the restore: {problem}' in site.warnings('store', 'restore', 'saved')
        assert problem in site.run('audit', 'show').splitlines()[-1]
        site.run('audit', 'verify')


@installed
def test_a_new_or_missing_key_warns_and_a_restore_erases_pseudonyms_without_the_key(site):
    def import_again(project):
        return site.warnings('findings', 'import', 'eve.json', '--project', project)

    first = use_key(site, 'first')
    import_findings(site)
    second = use_key(site, 'second')
    assert f'{second}, and the store has pseudonyms of {first}' in import_again('a') and import_again('b') == ''
    del site.settings['privacy.pseudonym_key_file']
    assert 'pseudonym_key_file is not set' in import_again('plain')
    assert site.actions() == ['privacy new key', 'privacy missing key']
    site.run('store', 'backup', 'saved')
    use_key(site, 'first')
    pseudonym = site.privacy('pseudonym', HOST)['pseudonym']
    site.privacy('erase', HOST)
    assert site.warnings('store', 'restore', 'saved') == '' and site.places(HOST) == site.places(pseudonym) == set()
    del site.settings['privacy.pseudonym_key_file']
    assert first in site.warnings('store', 'restore', 'saved') and site.places(pseudonym) == set()


def check_wrong_key(site):
    import_findings(site, 'plain')
    early = site.privacy('hold', NEIGHBOUR, '--reason', 'before the key')['hold']
    first = use_key(site, 'first')
    import_findings(site)
    site.run('store', 'backup', 'saved')
    site.sql('DELETE FROM troupe_settings')
    site.run('store', 'restore', 'saved')
    second = use_key(site, 'second')
    for operation in 'erase', 'export', 'hold':
        assert f'{second}, and the store knows {first}' in site.run('privacy', operation, HOST, '--reason', 'asked', code=3)
    node = site.node('mistaken')
    assert 'another key' in site.run('privacy', 'erase', HOST, '--node', node.url, code=3)
    assert node.stop() == 0
    site.sql('UPDATE learning_findings SET changed_ms = 0')
    assert 'another key' in site.run('jobs', 'run', 'retention', code=1)
    site.privacy('release', early)
    assert site.privacy('erase', USER)['other_keys'] == []
    use_key(site, 'first')
    assert 'no longer finds' in site.run('privacy', 'erase', HOST_6)

    use_key(site, 'second')
    import_findings(site, 'later')
    for name, other, rows in ('second', first, 2), ('first', second, 1):
        use_key(site, name)
        report = site.privacy('erase', HOST)
        assert (report['other_keys'], report['tables']['learning_findings']) == ([other], rows), report


def check_unrecorded_keys(site):
    def import_as_earlier_release(name):
        fingerprint = use_key(site, name)
        import_findings(site, name)
        site.sql(f"DELETE FROM troupe_settings WHERE name = ':pseudonym_key_{fingerprint}'")

    import_as_earlier_release('old')
    new = use_key(site, 'new')
    assert 'no longer finds' not in site.run('privacy', 'erase', HOST)
    import_findings(site)
    use_key(site, 'wrong')
    assert site.privacy('erase', HOST)['other_keys'] == [new, 'unknown']
    use_key(site, 'old')
    assert site.privacy('erase', HOST)['tables']['learning_findings'] == 1

    site.sql("DELETE FROM troupe_settings WHERE name = ':pseudonym_key_unrecorded'")
    import_as_earlier_release('beside')
    assert site.privacy('erase', HOST)['tables']['learning_findings'] == 1
    assert site.privacy('erase', HOST)['other_keys'] == [new]


@installed
def test_nothing_expires_while_a_hold_lacks_a_key_with_postgresql(site):
    for name in 'first', 'second':
        use_key(site, name)
        import_findings(site, name)
    site.privacy('hold', HOST, '--reason', 'asked')
    site.sql('DELETE FROM learning_feedback')  # Each comment names the host, which would hold its finding.
    site.sql('UPDATE learning_findings SET changed_ms = 0')
    assert 'does not cover all keys' in site.run('jobs', 'run', 'retention', code=1)
    use_key(site, 'first')
    outcome = site.run('jobs', 'run', 'retention')
    assert '2 held' in outcome and '4 deleted' in outcome, outcome


@installed
def test_a_key_is_rejected_until_it_has_written_with_sqlite(site):
    check_wrong_key(site)


@installed
def test_a_key_is_rejected_until_it_has_written_with_postgresql(site):
    check_wrong_key(site)


@installed
def test_a_key_is_taken_for_rows_of_earlier_releases_with_sqlite(site):
    check_unrecorded_keys(site)


@installed
def test_a_key_is_taken_for_rows_of_earlier_releases_with_postgresql(site):
    check_unrecorded_keys(site)


@installed
def test_a_node_that_is_set_up_with_care_passes_each_check_for_soc_2(site):
    subprocess.run('openssl req -x509 -newkey ed25519 -nodes -keyout key -out cert -subj /CN=node '
                   '-addext subjectAltName=IP:127.0.0.1'.split(),
                   cwd=site.folder, check=True, capture_output=True)
    for words in (['store', 'migrate'], ['privacy', 'erase', USER], ['store', 'check'], ['store', 'backup', 'backup'],
                  ['token', 'viewer', 'ben']):
        site.run(*words)
    settings = {**site.settings, 'http.port': 0, 'http.certificate_file': 'cert', 'http.key_file': 'key',
                'http.trust_loopback': 'false',
                'alerts.channels.team.type': 'alertmanager', 'alerts.channels.team.rules': 'none',
                'alerts.channels.team.url': f'http://127.0.0.1:{site.settings["cache.redis_port"]}'}
    with Process(site.folder, 'node', *arguments_of(settings)) as node:
        node.url = node.wait_for(r'listens on (https://\S+)\s')[1]
        tls = ssl.create_default_context(cafile=site.folder / 'cert')
        checks = json.loads(site.get(node, '/v1/compliance', tls))['checks']
    assert [(each['id'], each['status']) for each in checks if each['status'] != 'pass'] == [('changes', 'no_evidence')]


@installed
def test_without_the_key_holds_stay_in_force_and_addresses_are_rejected(site):
    site.run('store', 'migrate')
    early = site.privacy('hold', NEIGHBOUR, '--reason', 'before the key')['hold']
    (site.folder / 'key').write_text('k' * 32)
    site.settings['privacy.pseudonym_key_file'] = 'key'
    import_findings(site)
    site.privacy('hold', HOST, '--reason', 'case 1')
    del site.settings['privacy.pseudonym_key_file']
    for operation in 'erase', 'export', 'hold':
        assert 'pseudonym_key_file' in site.run('privacy', operation, HOST_6, '--reason', 'asked', code=3)
    site.sql('DELETE FROM learning_feedback')
    site.sql('UPDATE learning_findings SET changed_ms = 0')
    assert 'pseudonym_key_file' in site.run('jobs', 'run', 'retention', code=1)
    site.privacy('release', early)
    assert '2 deleted; learning_findings: 1 held' in site.run('jobs', 'run', 'retention')


@installed
def test_a_name_is_not_found_in_longer_names_nor_a_number_in_texts(site):
    for project in 'ann-lab', 'ann/lab':
        import_findings(site, project)
    site.run('feedback', 1, 'right', '--user', '1', '--comment', 'ann-marie has 1')
    assert site.privacy('export', 'ann')['tables'] == site.privacy('erase', 'ann')['tables'] == {}
    report = site.privacy('erase', '1')
    assert 'learning_findings' not in report['tables']
    assert site.sql("SELECT person, comment FROM learning_feedback WHERE verdict = 'right'") == [
        f'erased-{report["erasure"]}|ann-marie has 1']


@installed
def test_audit_records_of_the_first_commands_can_be_erased(site):
    import_findings(site)
    site.run('findings', 'delete', 1)
    user, = site.sql("SELECT user_name FROM privacy_audit_texts WHERE user_name <> ''")
    assert site.privacy('erase', user)['remaining'] == []
    site.run('audit', 'verify')


@installed
def test_without_a_node_the_jobs_of_learning_are_idle_only_without_findings(site):
    def are_idle():
        return {'idle' in line for line in site.run('jobs', 'list').splitlines() if line.startswith('learning-figures')}
    assert are_idle() == {True}
    import_findings(site)
    assert are_idle() == {False}


if __name__ == '__main__':
    main(globals())
