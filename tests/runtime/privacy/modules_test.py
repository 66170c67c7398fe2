"""Export, erasure, holds, retention and the report for SOC 2, in the program of guest_book.cpp."""

import hashlib
import hmac
import json
import pathlib
import shutil
import signal
import socket
import time

from installation import installed
from running_node import Process, arguments_of, eventually, main

GUEST, NEIGHBOUR = '203.0.113.7', '203.0.113.71'
EXAMPLES = '/v1/rollouts/examples?service=shadowed'
ALERTS = {'alerts.rules.visits.event': 'visit'}


def add_visit(site, number, guest, days_old=0, author='zoe'):
    record = json.dumps({'guest': guest})
    site.sql(f"INSERT INTO visits VALUES ({number}, '{record}', {int((time.time() - days_old * 86400) * 1000)})")
    site.sql(f"INSERT INTO remarks VALUES ({number}, '{author}', 'seen by {author}')")


@installed
def test_an_erasure_reaches_traces_examples_alerts_gates_and_caches_of_all_nodes(site):
    first, second = site.node('first', ALERTS), site.node('second', ALERTS)
    site.run('rollout', 'start', 'shadowed', '2.0', '--shadow', '--share', '100', '--reason', f'{GUEST}, {NEIGHBOUR}',
             '--node', first.url)
    site.run('gate', 'share', 'door', 0, '--node', first.url)
    site.run('gate', 'off', 'door', '--tenant', GUEST, '--tenant', NEIGHBOUR, '--node', first.url)
    for guest in GUEST.encode(), NEIGHBOUR.encode():
        eventually(lambda: second.json('/visit', guest) == {} and guest in site.get(first, EXAMPLES))
    eventually(lambda: NEIGHBOUR in first.request('/v1/alerts/history')[1])
    before = site.places(GUEST, EXAMPLES)
    assert before >= {'database', 'redis', '/v1/alerts', '/v1/rollouts/examples', '/v1/rollouts/history',
                      '/v1/traces/export'}, before
    exported = site.privacy('export', GUEST)
    assert exported['memory'][0]['records'].keys() == {'traces', 'alerts', 'examples of shadows', 'caches of services'}
    assert exported['tables'].keys() >= {'alert_history', 'audit log', 'rollout_gates'}
    assert NEIGHBOUR not in str(exported['memory'])
    known_hash = site.run('audit', 'verify').split()[-1]

    report = site.privacy('erase', '::ffff:cb00:7107', '--reason', f'{GUEST} has asked', '--node', first.url)
    assert report['nodes'] == ['first', 'second'] and report['remaining'] == [], report
    assert site.places(GUEST, EXAMPLES) == set()
    assert site.places(NEIGHBOUR, EXAMPLES) >= before - {'redis'}
    assert site.privacy('export', GUEST)['memory'] == []
    site.run('audit', 'verify', '--known-hash', known_hash)
    assert f'erased-{report["erasure"]} has come' in site.run('audit', 'show')


def check_holds_and_retention(site):
    site.run('store', 'migrate')
    visits = [(GUEST, 11, 'zoe'), (NEIGHBOUR, 11, 'held'), (NEIGHBOUR, 10.01, 'zoe'),
              ('zoe\'\'s "Zoë"', 9.99, 'zoe'), (NEIGHBOUR, 0, 'zoe lee')]
    for number, (guest, days_old, author) in enumerate(visits):
        add_visit(site, number, guest, days_old, author)
    assert site.privacy('export', GUEST)['tables']['remarks'] == [{'visit': '0', 'author': 'zoe', 'remark': 'seen by zoe'}]
    holds = [site.privacy('hold', subject, '--reason', 'case 1')['hold'] for subject in ('*', GUEST, 'held')]
    assert 'legal hold' in site.run('privacy', 'erase', 'zoe', code=3)
    assert 'visits: 3 held' in site.run('jobs', 'run', 'retention')
    site.privacy('release', holds.pop(0))
    site.run('jobs', 'run', 'retention')
    assert site.sql('SELECT visit FROM remarks ORDER BY 1') == ['0', '1', '3', '4']
    assert 'legal hold' in site.run('privacy', 'erase', '203.000.113.007', code=3)
    report = site.privacy('erase', 'zoe', code=1)
    erased = f'erased-{report["erasure"]}'
    assert {'table': 'remarks', 'rows': 1, 'reason': 'a legal hold covers them'} in report['remaining']
    assert site.sql('SELECT author FROM remarks ORDER BY visit') == ['zoe', 'held', erased, 'zoe lee']
    assert site.privacy('erase', 'Zoë')['tables'] == {'visits': 1}
    assert json.loads(site.sql('SELECT record FROM visits WHERE id = 3')[0])['guest'].startswith(f'{erased}\'s "erased-')
    for hold in holds:
        site.privacy('release', hold)
    site.run('jobs', 'run', 'retention', '--set', 'privacy.retention_days.visits=5')
    assert site.sql('SELECT id FROM visits') == ['4']
    site.run('audit', 'verify')


@installed
def test_holds_stop_retention_and_erasure_on_sqlite(site):
    check_holds_and_retention(site)


@installed
def test_holds_stop_retention_and_erasure_on_postgresql(site):
    check_holds_and_retention(site)


@installed
def test_a_row_that_is_copied_during_an_erasure_is_erased_as_well(site):
    site.run('store', 'migrate')
    add_visit(site, 1, GUEST)
    site.sql('CREATE TRIGGER copy AFTER DELETE ON visits WHEN OLD.id = 1 '
             'BEGIN INSERT INTO visits VALUES (2, OLD.record, 0); END')
    report = site.privacy('erase', GUEST)
    assert report['tables'] == {'visits': 2} and report['remaining'] == []


@installed
def test_old_audit_records_and_undeclared_tables_are_named_and_left(site):
    shutil.copy(pathlib.Path(__file__).parents[2] / 'released/6f3ceb9/state/state.sqlite', site.folder / 'store.sqlite')
    assert site.privacy('list')['undeclared'] == ['forgotten']
    site.sql("INSERT INTO forgotten VALUES ('ask ben')")
    assert site.privacy('export', 'ben')['tables'].keys() == {'forgotten', 'audit log'}
    report = site.privacy('erase', 'ben')
    assert {each['table']: each['rows'] for each in report['remaining']} == {'forgotten': 1, 'troupe_audit': 1}
    assert {'log files', 'backups', 'the mark of this erasure'} < {each['name'] for each in report['not_reached']}
    site.run('audit', 'verify')


@installed
def test_a_changed_text_of_the_audit_log_is_found_also_after_an_erasure(site):
    site.run('store', 'migrate')
    site.privacy('release', site.privacy('hold', GUEST, '--reason', 'zoe and ben agree')['hold'])
    site.privacy('erase', 'zoe')
    site.sql('CREATE TABLE original AS SELECT * FROM privacy_audit_texts')
    for change in ['DELETE FROM privacy_audit_texts', "UPDATE privacy_audit_texts SET user_name = 'eve' WHERE detail = ''",
                   "UPDATE privacy_audit_texts SET detail = 'ben disagrees' WHERE detail LIKE '%agree'"]:
        site.sql('REPLACE INTO privacy_audit_texts SELECT * FROM original')
        site.run('audit', 'verify')
        site.sql(change)
        assert 'was changed or removed' in site.run('audit', 'verify', code=1)
    site.privacy('erase', 'ben')
    site.run('audit', 'verify', code=1)


@installed
def test_a_paused_node_a_killed_command_and_a_lost_redis_are_made_up_for(site):
    node = site.node('paused')
    node.json('/visit', GUEST.encode())
    site.wait_for_nodes(1)
    with site.write_lock():
        node.process.send_signal(signal.SIGSTOP)
    site.sql('UPDATE privacy_nodes SET time_ms = time_ms + 600000')
    with Process(site.folder, 'privacy', 'export', GUEST, *arguments_of(site.settings)):
        eventually(lambda: GUEST in site.sql('SELECT subject FROM privacy_orders'))
    site.redis.kill()
    problems = str(site.privacy('erase', GUEST, '--set', 'privacy.wait=200ms', code=1)['problems'])
    assert 'node paused has not replied' in problems and 'Redis has not removed' in problems
    node.process.send_signal(signal.SIGCONT)
    eventually(lambda: 'an erasure is not finished' in node.health())
    assert {'availability', 'erasure'} < failed_checks(site, node)
    site.start_redis()
    eventually(lambda: 'an erasure is not finished' not in node.health())
    assert site.places(GUEST) == set()


@installed
def test_alerts_have_pseudonyms_which_an_erasure_of_the_address_finds(site):
    (site.folder / 'key').write_text('k' * 32)
    site.settings['privacy.pseudonym_key_file'] = 'key'
    pseudonym = 'ip-' + hmac.new(b'k' * 32, b'troupe address 1:' + socket.inet_aton(GUEST), 'sha256').hexdigest()[:16]
    assert site.run('privacy', 'pseudonym', f'::ffff:{GUEST}') == pseudonym + '\n'
    site.node('only', ALERTS).json('/visit', GUEST.encode())
    history = eventually(lambda: site.sql(f"SELECT record FROM alert_history WHERE record LIKE '%{pseudonym}%'"))
    assert GUEST not in str(history)
    (site.folder / 'key').write_text('w' * 32)
    assert 'another key' in site.run('privacy', 'erase', GUEST, code=3)
    (site.folder / 'key').write_text('k' * 32)
    site.privacy('erase', GUEST)
    assert site.places(pseudonym) == set()
    del site.settings['privacy.pseudonym_key_file']
    node = site.node('keyless', ALERTS)
    node.json('/visit', NEIGHBOUR.encode())
    node.wait_for('pseudonym_key_differs')
    eventually(lambda: site.actions().count('privacy missing key') == 1)


@installed
def test_bad_input_is_rejected_before_a_store_is_made(site):
    for words, code, text in [(['erase', '10.0.0.0/8'], 3, 'one address'), (['export', ' '], 3, '1 to 256'),
                              (['hold', 'zoe'], 3, 'needs a reason'), (['release', 'x'], 3, 'no legal hold'),
                              (['hold', 'zoe', '--reason', 'case 1'], 3, 'there is no store'),
                              (['erase', 'zoe'], 3, 'there is no store'), (['export', 'zoe'], 3, 'there is no store'),
                              (['erase', 'zoe', '--reason', 'x' * 501], 3, '500 bytes'),
                              (['list', '--set', 'privacy.retention_days.visit=1'], 2, 'visits'),
                              (['list', '--set', 'privacy.pseudonym_key_file=absent'], 2, 'absent')]:
        assert text in site.run('privacy', *words, code=code)
    assert not (site.folder / 'store.sqlite').exists()


def failed_checks(site, node):
    report = json.loads(site.run('compliance', 'report', '--json', '--node', node.url, code=1))
    return {check['id'] for check in report['checks'] if check['status'] == 'fail'}


@installed
def test_each_check_for_soc_2_can_fail(site):
    node = site.node('lax')
    node.login = {}
    assert node.request('/v1/compliance')[0] == node.request('/v1/privacy/erase', b'zoe')[0] == 401
    site.run('gate', 'share', 'door', 0, '--reason', 'a test', '--node', node.url)
    before = failed_checks(site, node)
    assert before == {'access', 'roles', 'encryption', 'alerting', 'backups', 'integrity', 'inventory'}, before
    site.run('gate', 'on', 'door', '--node', node.url)
    add_visit(site, 1, GUEST, days_old=13)
    site.sql('UPDATE troupe_audit SET time_ms = time_ms + 1')
    (site.folder / 'store.sqlite').chmod(0o644)
    assert failed_checks(site, node) - before == {'changes', 'retention', 'audit_chain', 'secrets'}


@installed
def test_an_erasure_that_a_hold_has_blocked_is_unfinished_until_it_is_repeated(site):
    site.run('store', 'migrate')
    add_visit(site, 1, GUEST)
    hold = site.privacy('hold', GUEST, '--reason', 'case 1')['hold']
    site.privacy('erase', 'zoe', code=1)
    site.privacy('release', hold)
    site.privacy('erase', 'ben')
    node = site.node('only')
    assert 'erasure' in failed_checks(site, node)
    site.privacy('erase', 'zoe')
    eventually(lambda: 'erasure' not in failed_checks(site, node))
    assert site.sql('SELECT * FROM privacy_blocked') == []


@installed
def test_a_redaction_vouches_only_for_the_mark_of_an_erasure(site):
    site.run('store', 'migrate')
    site.privacy('export', 'zoe', '--reason', 'asked')
    mark = f'erased-{site.privacy("erase", "zoe")["erasure"]}'
    for column, text, code in [('user_name', 'bob', 1), ('user_name', 'erased-1', 1), ('user_name', f'bob {mark}', 1),
                               ('user_name', mark, 0), ('detail', 'other', 1), ('detail', f'{mark} asked', 0)]:
        seal, = site.sql(f'SELECT {column} FROM troupe_audit WHERE sequence = 1')
        site.sql(f"UPDATE privacy_audit_texts SET {column} = '{text}', salt = 's' WHERE seal = '{seal}'")
        number, known = site.sql('SELECT sequence + 1, hash FROM troupe_audit_head')[0].split('|')
        detail = f'{seal} has become ' + hashlib.sha256(f'1:s{text}'.encode()).hexdigest()
        fields = number, '0', number, 'program', 'privacy redaction', detail, known
        digest = hashlib.sha256(''.join(f'{len(each)}:{each}' for each in fields).encode()).hexdigest()
        site.sql(f'INSERT INTO troupe_audit VALUES {(*fields, digest)}')
        site.sql(f"UPDATE troupe_audit_head SET sequence = {number}, hash = '{digest}'")
        site.run('audit', 'verify', '--known-hash', known, code=code)


@installed
def test_a_restore_erases_names_as_they_were_spelt_spares_held_rows_and_fails_as_a_whole(site):
    site.run('store', 'migrate')
    for number, (guest, author) in enumerate([('met ZOë LEE.', 'zoë lee'), (GUEST, 'ann'), (NEIGHBOUR, 'ann')]):
        add_visit(site, number, guest, author=author)
    site.sql("UPDATE remarks SET remark = ''")
    site.sql("INSERT INTO troupe_module_migrations VALUES ('shop', 1, 0)")
    site.run('store', 'backup', 'saved')
    site.privacy('erase', 'Zoë Lee')
    first = site.privacy('hold', GUEST, '--reason', 'case 1')['hold']
    site.privacy('erase', 'ann', code=1)
    site.privacy('hold', GUEST, '--reason', 'case 2, of Zoë Lee')
    site.privacy('release', first)

    def state():
        return [site.sql(f'SELECT * FROM {table} ORDER BY 1')
                for table in ('visits', 'remarks', 'privacy_holds', 'privacy_blocked')]

    before = state()
    warnings = site.warnings('store', 'restore', 'saved')
    assert 'a legal hold covers rows' in warnings and "module 'shop'" in warnings and state() == before
    assert 'of Zo' in site.run('audit', 'show')
    log = site.actions()
    site.run('store', 'restore', 'saved', '--set', 'privacy.pseudonym_key_file=absent', code=2)
    assert (state(), site.actions()) == (before, log)


@installed
def test_a_restore_from_another_history_says_what_it_cannot_know_and_keeps_both_logs_on_postgresql(site):
    address = site.settings.pop('store.postgresql')
    site.settings['store.file'] = 'lost.sqlite'
    site.run('store', 'migrate')
    site.privacy('export', 'ben', '--reason', f'about {GUEST}')
    site.privacy('hold', 'ben', '--reason', 'case 1')
    site.run('store', 'backup', 'saved')
    site.settings['store.file'] = 'empty.sqlite'
    assert 'cannot know the erasures' in site.warnings('store', 'restore', 'saved')
    site.settings['store.postgresql'] = address
    site.run('store', 'migrate')
    site.privacy('export', 'ann')
    site.privacy('hold', 'ann', '--reason', 'case 2')
    site.privacy('erase', GUEST)
    for _ in range(2):
        site.run('store', 'restore', 'saved')
        assert [(hold['id'], hold['subject']) for hold in site.privacy('list')['holds']] == [(2, 'ben'), (4, 'ann')]
        assert site.places(GUEST) == set() and 'about erased-5' in site.run('audit', 'show')
        site.run('audit', 'verify')


@installed
def test_a_second_restore_passes_the_fencing_numbers_of_a_lost_store_on_postgresql_and_sqlite(site):
    site.run('store', 'migrate')
    site.run('store', 'backup', 'first')
    site.sql("INSERT INTO troupe_leases VALUES ('new', '', 1, 0)")
    site.run('store', 'backup', 'second')
    site.sql('DELETE FROM troupe_leases')
    for _ in 'postgresql', 'sqlite':
        site.run('store', 'restore', 'first')
        for _ in 'absent', 'lower':
            site.run('store', 'restore', 'second')
            assert int(site.sql("SELECT fencing FROM troupe_leases WHERE name = 'new'")[0]) > 1000
            site.sql('UPDATE troupe_leases SET fencing = 0')
        site.postgresql = None
        site.settings.pop('store.postgresql', None)


@installed
def test_dead_letters_on_postgresql_are_listed_erased_expired_replayed_and_dropped(site):
    node = site.node('first')

    def letters(*words, code=0):
        return site.run('dead-letters', *words, '--node', node.url, code=code)

    def count(condition='true'):
        return int(site.sql(f'SELECT COUNT(*) FROM pipeline_dead_letters WHERE {condition}')[0])

    for card in [b'\x1b[2J\0\xff', GUEST.encode()] + [b'hello'] * 99:
        node.json('/visit?by=mail', card)
    eventually(lambda: count() == 101)
    page = letters('list', 'mail').splitlines()
    assert page[101:] == ['More follow with --after 100']
    assert len(letters('list', 'mail', '--after', 100).splitlines()) == 2
    first = page[1].split()[0]
    assert '\\x1b[2J\\x00' in letters('show', 'mail', first)
    assert len(site.privacy('export', GUEST)['tables']['pipeline_dead_letters']) == 1
    assert site.privacy('erase', GUEST)['tables']['pipeline_dead_letters'] == 1
    site.sql('UPDATE pipeline_dead_letters SET time_ms = time_ms - 2592000001 WHERE number = 3')
    site.run('jobs', 'run', 'retention')
    hold = site.privacy('hold', '*', '--reason', 'case 1')['hold']
    assert 'legal hold' in letters('drop', 'mail', first, code=3)
    site.privacy('release', hold)
    assert letters('drop', 'mail', first) == '1 dropped\n'
    assert letters('replay', 'mail', 'all') == '98 to be replayed\n'
    eventually(lambda: count('deaths = 2') == 98)
    letters('replay', 'mail', 'all')
    eventually(lambda: count() == 0)
    assert {'dead-letters drop', 'dead-letters replay'} <= set(site.actions())


if __name__ == '__main__':
    main(globals())
