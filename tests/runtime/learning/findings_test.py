"""The commands, routes and jobs of learning, with real processes."""

import csv
import json
import os
import resource
import subprocess

from installation import free_port
from running_node import PROGRAM, Node, Process, arguments_of, eventually, main, run, within
from team import ROOT, findings_of, with_team, write_findings

DAY_MS = 86_400_000
JOBS = 'figures time-saved integrity archive orphans thresholds insights patterns report'.split()


def test_without_configuration_nothing_is_stored_until_an_import(folder):
    def listed():
        return json.loads(run(folder, 'findings', 'list', '--json').stdout)

    assert listed() == [] and run(folder, 'insights').returncode == 0
    assert run(folder, 'feedback', '1', 'right').returncode == 3
    with Node(folder, {}) as node:
        assert node.json('/v1/findings')['total'] == 0 and node.json('/health/learning')['status'] == 'healthy'
        assert [week['acceptance'] for week in node.json('/v1/insights')['weeks']] == [None] * 12
        assert 'troupe_learning' not in node.request('/metrics')[1]
    assert not list(folder.glob('**/*.sqlite'))
    write_findings(folder, findings_of('noise', 4, severity='high') + findings_of('leak', 1) * 3)
    assert '5 new and 2 repeated' in run(folder, 'findings', 'import', 'in.jsonl', '--project', 'p').stdout
    for verdict, first in ('wrong', ('leak', 3)), ('wrong', ('leak', 3)), ('undo', ('noise', 1)):
        assert [run(folder, 'feedback', number, verdict).returncode for number in '123'] == [0] * 3
        assert [(each['rule'], each['count']) for each in listed()][0] == first
    assert run(folder, 'feedback', '1', 'perhaps').returncode == 2


@with_team
def test_an_import_goes_on_after_a_broken_file_a_full_project_and_a_full_disk(team):
    findings = findings_of('scan', 3000, summary='x' * 300)
    assert '20 new' in team.add(findings[:20], end='{"rule": "sc', code=1)
    assert 'learning.max_findings' in team.add(findings, '--set', 'learning.max_findings=600', code=3)
    assert 'max_findings' in team.add(findings, '--project', 'p', '--set', 'learning.max_findings=1600', code=3)
    assert len(team.listed('--project', 'p')) == 1500, 'of a transaction that is too large, what fits is kept'
    team.run('findings', 'delete', '--project', 'p')
    full = subprocess.run([PROGRAM, 'findings', 'import', 'in.jsonl', *arguments_of(team.settings)], **within(team.folder),
                          restore_signals=False, capture_output=True, check=False,
                          preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_FSIZE, (900_000, 900_000)))
    assert full.returncode == 3 and b'disk' in full.stderr, full
    team.add(findings)
    assert '3000 imported before' in team.add(findings)
    assert [each['count'] for each in team.listed()] == [1] * 3000
    assert team.json('insights')['total']['counts']['findings'] == 3000
    assert '0 new and 20 repeated' in team.add(findings[:20], '--again')


def sarif_of(*messages):
    place = {'physicalLocation': {'artifactLocation': {'uri': 'a.py'}, 'region': {'startLine': 1}}}
    return [{'runs': [{'results': [{'ruleId': 'r', 'message': {'text': text}, 'locations': [place]} for text in messages]}]}]


def check_reopening(team):
    findings = findings_of('grave', 2, severity='critical') + findings_of('mild', 1, severity='high')
    team.add(findings)
    team.run('feedback', 2, 'right')
    team.run('feedback', 3, 'wrong')
    for user, verdict, reopened in ('a', 'wrong', [1]), ('a', 'duplicate', [1]), ('b', 'wrong', []):
        team.run('feedback', 1, verdict, '--user', user)
        assert 'No findings match' in team.run('findings', 'list', '--state', 'open')
        team.add(findings, '--again')
        assert [each['id'] for each in team.listed('--state', 'open')] == reopened


def check_mended_file(team):
    first, second, third = findings_of('dated', 3, time=1_700_000_000)
    assert '2 new and 1 repeated' in team.add([first, {**second, 'severity': 'hihg'}, third, third], code=1)
    assert '1 new and 0 repeated' in team.add([first, second, third, third])
    assert '0 new and 0 repeated' in team.add([third, first])
    assert '0 new and 2 repeated' in team.add([third, third, third, {**first, 'time': 1_700_000_001}])


@with_team
def test_a_critical_repeat_needs_a_second_judge_and_a_dated_record_counts_once_on_both_databases(team):
    check_reopening(team)
    check_mended_file(team)
    team.start_postgresql()
    check_reopening(team)
    check_mended_file(team)


@with_team
def test_an_undated_scan_recurs_when_its_file_is_written_anew(team):
    team.add(sarif_of('a', 'b'))
    assert '2 imported before' in team.run('findings', 'import', 'in.jsonl')
    os.utime(team.folder / 'in.jsonl', (1, 1))
    assert '0 new and 2 repeated' in team.run('findings', 'import', 'in.jsonl')


@with_team
def test_exported_findings_keep_their_identity(team):
    team.add(sarif_of('a', 'b'))
    exported = team.listed()
    assert '0 new and 2 repeated' in team.add(exported)
    assert '2 new' in team.add(exported, '--project', 'copy')
    assert '0 new and 2 repeated' in team.add(sarif_of('a', 'b'), '--project', 'copy')
    assert '1 new' in team.add([{**exported[0], 'severity': 'critical'}])


@with_team
def test_reports_of_troupe_repeat_the_findings_that_it_kept(team):
    for project, words in enumerate(['assess --format json', 'assess --format sarif', 'discover --assess --format json']):
        for capture in 'modbus_rtu', 'mqtt':
            team.run(*words.split(), ROOT / f'tests/captures/{capture}.pcap', '--project', project, '-o', 'report')
            assert ' 0 new' in team.run('findings', 'import', 'report', '--project', project)
        counts = {(each['origin'], each['count']) for each in team.listed('--project', project)}
        assert counts == {('assessment', 2), ('discovery', 2 if 'discover' in words else 1)}


def check_texts(team):
    text = "=1+1'); DROP TABLE learning_findings; -- $1 {} \"é"
    team.add([{'rule': text, 'summary': 'a\0\x1b[2J'}], '--project', 'texts')
    number = team.listed('--project', 'texts')[0]['id']
    team.run('feedback', number, 'not-worth-it', '--comment', text, '--user', text, '--name', 'n', '--field', 'f')
    shown = team.json('findings', 'show', number)
    assert [shown['feedback'][0][key] for key in ('user', 'comment', 'name', 'field')] == [text, text, 'n', 'f']
    assert team.nodes[0].json(f'/v1/feedback?id={number}') == {'verdict': 'not_worth_it', 'feedback': shown['feedback']}
    table = team.run('findings', 'list', '--project', 'texts', '--csv')
    assert next(csv.DictReader(table.splitlines()))['rule'] == "'" + text
    assert '\x1b' not in table + team.run('findings', 'list') + team.run('insights')
    assert [team.post('/v1/feedback', id=number, verdict='right', comment='x' * size) for size in (2000, 2001)] == [200, 400]
    team.run('findings', 'delete', number)
    assert team.post('/v1/feedback', id=number, verdict='right') == 404


def unusual_components(node):
    components = json.loads(node.request('/health/learning')[1])['components']
    return {each['name']: each['status'] for each in components if each['status'] != 'healthy'}


def check_routes_and_jobs(team):
    team.add(findings_of('noise', 60, confidence=0.2) + findings_of('leak', 5))
    node = team.node('a', {'alerts.interval': '200ms', 'alerts.channels.journal.type': 'log'})
    check_texts(team)
    pages = [node.json(f'/v1/findings?limit=40&offset={offset}') for offset in (0, 40, 80)]
    assert [page['next_offset'] for page in pages] == [40, None, None]
    assert [each['id'] for page in pages for each in page['findings']] == [each['id'] for each in team.listed()]
    assert {node.request(f'/v1/findings?{query}')[0] for query in ('limit=1001', 'offset=-1', 'project=%00')} == {400}
    assert node.request('/v1/feedback?id=1&verdict=right', b'')[0] == 401
    assert {team.post('/v1/feedback', id=number, verdict='wrong') for number in range(1, 41)} == {200}
    assert node.json('/health/learning')['open_findings'] == node.json('/v1/findings?state=open')['total'] == 25

    for name in JOBS * 2:
        team.job(name)
    assert node.json('/v1/findings/projects')['projects'] == ['default']
    assert [(each['rule'], each['percent']) for each in node.json('/v1/learning/precision')['thresholds']] == [('noise', 5)]
    assert team.run('audit', 'show').count('learning threshold') == 1 and 'intact' in team.run('audit', 'verify')
    assert node.json('/v1/findings?state=hidden')['total'] == 19, 'one stays in the queue, to be asked about'
    assert node.metric('troupe_learning_threshold_changes_total{direction="up"}') == 1
    assert node.metric('troupe_learning_ranking_score_sum') > 0
    by_rule, by_group = (node.metric(f'troupe_learning_ranking_diversity_sum{{by="{by}"}}') for by in ('rule', 'group'))
    assert 0 < by_rule < by_group == node.metric('troupe_learning_ranking_diversity_count{by="group"}')
    assert node.json('/v1/learning/patterns')['patterns'][0]['findings'] == 60
    assert team.run('insights', '--report').count('Report on default') == 1
    assert node.json('/health/learning')['problems'] == [] and node.metric('troupe_learning_saved_seconds') == 20 * 300
    assert abs(node.metric('troupe_learning_precision{weeks="4"}') - 1 / 42) < 1e-6
    assert team.json('insights', '--set', 'learning.minutes_per_finding=1')['minutes_saved'] == 20

    hits = node.metric('troupe_learning_reads_total{source="cache"}')
    assert node.json('/v1/insights') == node.json('/v1/insights')
    assert node.metric('troupe_learning_reads_total{source="cache"}') == hits + 1
    team.run('feedback', 61, 'right')
    assert node.json('/v1/insights')['total']['counts']['right'] == 1

    for number, days in (64, 364), (65, 366):
        team.sql(f'UPDATE learning_findings SET changed_ms = changed_ms - {days * DAY_MS} WHERE id = {number}')
    team.job('archive')
    assert [each['id'] for each in team.listed('--state', 'archived')] == [65]
    team.add(findings_of('leak', 5))
    assert team.listed('--state', 'archived') == []

    team.sql('DELETE FROM learning_feedback WHERE finding_id = 61')
    team.sql(f'UPDATE learning_projects SET thresholds_ms = thresholds_ms - {9 * DAY_MS}')
    team.job('integrity')
    assert len(node.json('/health/learning')['problems']) == 2 and node.json('/v1/findings/61')['state'] == 'open'
    assert unusual_components(node) == {'ranking': 'degraded', 'thresholds': 'degraded'}
    expected = {'learning_check_failed', 'thresholds_stale', 'learning_report'}
    eventually(lambda: expected <= {each['rule'] for each in node.json('/v1/alerts')['alerts']})

    team.privacy('erase', '10.0.0.1')
    assert node.json('/v1/insights')['total']['counts']['wrong'] == 39 and node.json('/v1/findings')['total'] == 63
    assert 'mended: 0' in team.job('figures')
    return node


def check_loss_in_a_job(team):
    """A lock stops the job after it has written its step and the audit record."""
    def steps():
        return team.sql('SELECT percent FROM learning_thresholds'), team.run('audit', 'show').count('learning threshold')

    team.sql(f'UPDATE learning_thresholds SET changed_ms = changed_ms - {7 * DAY_MS}')
    locks = "FROM pg_locks WHERE relation = 'learning_projects'::regclass"
    with subprocess.Popen(['psql', '-Xq', team.postgresql], stdin=subprocess.PIPE, bufsize=0) as holder:
        holder.stdin.write(b'BEGIN; LOCK learning_projects IN SHARE MODE;\n')
        eventually(lambda: team.sql(f"SELECT 1 {locks} AND mode = 'ShareLock'"))
        with Process(team.folder, 'jobs', 'run', 'learning-thresholds', *arguments_of(team.settings)) as job:
            eventually(lambda: team.sql(f'SELECT pg_terminate_backend(pid) {locks} AND NOT granted'))
            assert job.process.wait(60) != 0
    assert steps() == (['5'], 1)
    team.job('thresholds')
    assert steps() == (['10'], 2)


@with_team
def test_routes_and_jobs_on_sqlite(team):
    check_routes_and_jobs(team)


@with_team
def test_routes_and_jobs_on_postgresql_which_is_then_lost_for_a_while(team):
    def allow_connections(value):
        subprocess.check_output(['psql', '-Xc', f'ALTER DATABASE postgres ALLOW_CONNECTIONS {value}', '-c',
                                 "SELECT pg_terminate_backend(pid, 9000) FROM pg_stat_activity WHERE datname = 'postgres'",
                                 f'{team.postgresql} dbname=template1'])

    team.start_postgresql()
    node = check_routes_and_jobs(team)
    check_loss_in_a_job(team)
    allow_connections(False)
    assert node.request('/health/learning')[0] == team.post('/v1/feedback', id=2, verdict='right') == 503
    assert unusual_components(node)['store'] == 'unhealthy'
    allow_connections(True)
    eventually(lambda: team.post('/v1/feedback', id=2, verdict='right') == 200)


@with_team
def test_gates_open_in_phases_and_also_hold_for_commands(team):
    def gate(*words):
        team.run('gate', *words, '--node', node.url)

    team.add(findings_of('noise', 4, severity='high') + findings_of('leak', 1))
    team.sql('INSERT INTO learning_projects VALUES ' + ','.join(f"('p{i}', 0, 0, 1, 0, 0, 0, 0)" for i in range(400)))
    node, before = team.node('a'), set()
    for percent in 10, 25, 50, 100:
        gate('share', 'learning', percent)
        opened = {line for line in team.run('findings', 'projects').splitlines()[1:] if 'closed' not in line}
        assert before < opened and abs(len(opened) / 4 - percent) < 7
        before = opened
    for number in 1, 2, 3:
        team.run('feedback', number, 'wrong')
    assert node.json('/v1/findings?project=default')['findings'][0]['rule'] == 'leak'
    gate('off', 'learning_ranking', '--tenant', 'default')
    eventually(lambda: node.json('/v1/findings?project=default')['findings'][0]['rule'] == 'noise')
    assert 'switched learned ranking off' in team.listed('--project', 'default')[0]['reason']
    gate('off', 'learning')
    eventually(lambda: node.request('/v1/insights')[0] == 503)
    assert list(unusual_components(node).values()) == ['off'] * 7
    assert 'gate learning is closed' in team.run('feedback', 1, 'right', code=3)
    team.add(findings_of('late', 1), code=3)
    assert len(team.listed()) == 5


@with_team
def test_on_request_no_route_stores_anything_for_a_viewer_or_a_caller_without_a_token(team):
    viewer, operator = team.token('viewer', 'v'), team.token('operator', 'o')
    node = team.node('a', {'learning.enabled': 'true', 'http.writes_need_operator': 'true'})
    routes = [(path, route) for path, methods in node.json('/openapi.json')['paths'].items()
              for method, route in methods.items() if method != 'get']
    writers = [path for path, route in routes if 'project' in [each['name'] for each in route.get('parameters', [])]]
    for token in None, viewer:
        served = {path for path, _ in routes if team.send_input(token, path.replace('{key}', 'k')) not in (401, 403)}
        assert served == {*writers, '/ofrep/v1/evaluate/flags', '/ofrep/v1/evaluate/flags/{key}'} and len(routes) > 25
        assert {team.send_input(token, path, 'project=p') for path in writers} == {403}
    assert {team.send_input(operator, path, f'project=p{number}') for number, path in enumerate(writers)} == {200}
    assert node.stop() == 0 and team.projects() == ['p0', 'p1', 'p2']


def findings_after_forwarding(team, token, *strict):
    """Returns the project, which names the node that did the work, and whether it took the caller for a guest."""
    seed = f'127.0.0.1:{free_port()}'
    roles = {'worker': {'cluster.listen': seed, 'cluster.capacity': 1_000_000},
             'front': {'cluster.listen': f'127.0.0.1:{free_port()}', 'cluster.join': seed, 'cluster.capacity': 1}}
    nodes = [team.node(name, {'learning.enabled': 'true', 'learning.project': name, **settings,
                              'http.writes_need_operator': json.dumps(name in strict)}) for name, settings in roles.items()]
    eventually(lambda: [(each['state'], 'discovery' in each['services'])
                        for each in nodes[1].json('/v1/cluster')['members']] == [('up', True)] * 2)
    assert team.send_input(token, '/v1/discover') == 200
    assert [node.stop() for node in reversed(nodes)] == [0, 0]
    return team.sql('SELECT DISTINCT project, from_guest FROM learning_findings')


@with_team
def test_a_forwarded_request_stays_that_of_a_guest_and_the_key_of_either_node_bars_it(team):
    viewer, operator = team.token('viewer', 'v'), team.token('operator', 'o')
    assert findings_after_forwarding(team, viewer) == ['worker|1']
    team.run('findings', 'delete', '--project', 'worker')
    assert findings_after_forwarding(team, viewer, 'front') == []
    assert findings_after_forwarding(team, viewer, 'worker') == []
    assert findings_after_forwarding(team, operator, 'front', 'worker') == ['worker|0']


@with_team
def test_guests_cannot_use_up_the_projects_and_read_none_without_a_token(team):
    viewer, operator = team.token('viewer', 'v'), team.token('operator', 'o')
    node = team.node('a', {'learning.enabled': 'true', 'learning.max_guest_projects': 1})
    assert team.send_input(None, '/v1/detect', 'project=first') == 200
    eventually(lambda: node.metric('troupe_learning_guest_findings') > 0)
    assert [team.send_input(token, '/v1/detect', 'project=p') for token in (None, viewer, operator)] == [403, 403, 200]
    assert team.send_input(viewer, '/v1/detect') == 200
    assert [team.ask(token, 'GET', '/v1/findings')[0] for token in (None, viewer)] == [401, 200]
    assert node.stop() == 0 and team.projects() == ['first', 'p']


@with_team
def test_a_token_that_is_limited_to_projects_finds_no_other_on_any_route(team):
    for project in 'hush', 'mine', 'ours':
        team.add(findings_of(f'{project}_rule', 12), '--project', project)
    one = team.token('viewer', 'v', '--project', 'own')
    two = team.token('operator', 'o', '--project', 'mine', '--project', 'ours')
    node = team.node('a', {'learning.enabled': 'true', 'http.trust_loopback': 'false'})
    assert {team.post('/v1/feedback', id=number, verdict='wrong', comment='hush') for number in range(1, 13)} == {200}
    team.job('report')
    admin = (team.folder / 'troupe/token').read_text().strip()
    paths = [path.replace('{id}', '1') for path, methods in json.loads(team.get(node, '/openapi.json'))['paths'].items()
             if 'get' in methods]
    revealing = [path for path in paths if 'hush' in team.ask(admin, 'GET', f'{path}?id=1&limit=99')[1]]
    assert len(revealing) >= 8, revealing
    for path in revealing:
        for query in '', '&project=hush':
            assert 'hush' not in team.ask(two, 'GET', f'{path}?id=1&limit=99{query}')[1], path
    assert json.loads(team.ask(two, 'GET', '/v1/findings')[1])['total'] == 24
    assert set(json.loads(team.ask(two, 'GET', '/health/learning')[1])) == {'status', 'problems', 'enabled', 'components'}
    defaults = [json.loads(team.ask(token, 'GET', '/v1/findings/projects')[1])['default'] for token in (admin, one, two)]
    assert defaults == ['default', 'own', '']
    assert [team.ask(two, 'GET', f'/v1/findings?project={name}')[0] for name in ('mine', 'hush')] == [200, 403]
    assert [team.ask(two, 'POST', f'/v1/feedback?id={number}&verdict=right')[0] for number in (12, 13)] == [404, 200]
    assert [team.send_input(two, '/v1/detect', query) for query in ('', 'project=hush', 'project=mine')] == [400, 403, 200]
    assert team.send_input(one, '/v1/detect') == 200
    assert node.stop() == 0 and team.projects() == ['hush', 'mine', 'ours', 'own']


@with_team
def test_with_a_key_no_address_reaches_the_store_and_old_findings_expire(team):
    (team.folder / 'key').write_text('0123456789abcdef' * 4)
    (team.folder / 'key').chmod(0o600)
    team.settings['privacy.pseudonym_key_file'] = 'key'
    team.add(findings_of('scan', 3, summary='reaches 10.0.9.9'))
    team.run('feedback', 1, 'wrong', '--comment', '10.0.0.1 is ours')
    assert not any(b'10.0.' in file.read_bytes() for file in team.folder.glob('store.sqlite*'))
    team.privacy('erase', '10.0.0.2')
    team.sql(f'UPDATE learning_findings SET changed_ms = changed_ms - {731 * DAY_MS} WHERE id = 1')
    team.run('jobs', 'run', 'retention', '--node', team.node('a').url)
    assert [each['id'] for each in team.listed()] == [3] and team.json('findings', 'precision')['by_rule'] == []


if __name__ == '__main__':
    main(globals())
