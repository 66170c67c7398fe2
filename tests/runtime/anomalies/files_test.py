"""`troupe anomalies` on files as people save them, and on a node."""
import gzip
import json
import math
import os
import random
import re
import subprocess
import tempfile
import time as clock
import unittest
from datetime import datetime, timedelta, timezone

START = datetime(2024, 3, 11, tzinfo=timezone.utc)
SPIKE = 1000


def make_rows():
    rng = random.Random(1)
    return [(START + timedelta(minutes=5 * row),
             round(900 + 200 * math.sin(row * math.pi / 144) + rng.gauss(0, 20) + 2000 * (row == SPIKE), 2),
             round(rng.gauss(50, 2) + 80 * (row == SPIKE - 2), 2)) for row in range(1200)]


ROWS = make_rows()


def table(separator=',', time=lambda t: f'{t:%F %T}', number=str, rows=ROWS):
    lines = [('Time', 'latency', 'queue')] + [(time(t), number(a), number(b)) for t, a, b in rows]
    return ''.join(separator.join(line) + '\n' for line in lines)


def range_query():
    result = [{'metric': {'__name__': name, 'job': 'shop'},
               'values': [[row[0].timestamp(), str(row[column])] for row in ROWS]}
              for column, name in ((1, 'latency'), (2, 'queue'))]
    return json.dumps({'status': 'success', 'data': {'resultType': 'matrix', 'result': result}})


def long_table(heading, line):
    return heading + '\n' + ''.join(line(row[0], name, row[column]) + '\n'
                                    for row in ROWS for column, name in ((1, 'latency'), (2, 'queue')))


def records():
    return [{'at': t.isoformat(), 'took': {'ms': a}, 'queue': b} for t, a, b in ROWS]


def metric_data():
    return json.dumps({'MetricDataResults': [
        {'Id': f'm{column}', 'Label': 'shop', 'StatusCode': 'Complete', 'Values': [row[column] for row in ROWS[::-1]],
         'Timestamps': [row[0].isoformat() for row in ROWS[::-1]]} for column in (1, 2)]}, indent=1)


def run(content, *options, status=0):
    done = subprocess.run([os.environ['TROUPE'], 'anomalies', '-', *options], capture_output=True, timeout=100,
                          input=content.encode() if isinstance(content, str) else content)
    assert done.returncode == status, done.stderr
    return done.stdout.decode(), done.stderr.decode()


def incidents(content, *options):
    return [(found['since'], found['until'], found['severity'], [round(each['value'], 6) for each in found['anomalies']])
            for found in json.loads(run(content, '--json', *options)[0])['incidents']]


def scores(content, *options):
    return run(content, '--format', 'scores', *options)[0].splitlines()


class MissingPoints(unittest.TestCase):
    def test_a_gap_is_noted_and_on_request_scored_like_written_zeros(self):
        content = table(rows=ROWS[:700] + ROWS[724:])
        self.assertIn(f'lacks 24 points at its step of 300 s; the longest gap has 24, from {ROWS[700][0]:%F %T}',
                      run(content)[1])
        written = table(rows=ROWS[:700] + [(row[0], 0, 0) for row in ROWS[700:724]] + ROWS[724:])
        self.assertEqual(sorted(scores(content, '--missing', 'zero')), sorted(scores(written)))
        self.assertIn('at most 4194304', run(content, '--missing', 'zero', '--step', '1ms', status=3)[1])
        run(content, '--step', '0s', status=2)

    def test_a_series_lacks_the_points_before_its_start_and_after_its_end(self):
        rows = [(t, a, b if 3 <= index < 10 else '') for index, (t, a, b) in enumerate(ROWS[:15])]
        self.assertRegex(run(table(rows=rows))[1], 'queue. lacks 8 points .* gap has 5,')

    def test_a_sparse_series_has_a_step_but_events_have_none_and_jitter_is_no_gap(self):
        self.assertIn('step of 300 s', run(table(rows=[ROWS[index] for index in (0, 17, 40, 41, 90, 121)]))[1])
        rng = random.Random(2)
        for jitter, has_step in (10, True), (3000, False):
            rows = sorted((t + timedelta(seconds=rng.uniform(0, jitter)), a, b) for t, a, b in ROWS[:60])
            notes = run(table(rows=rows), '--missing', 'zero')[1]
            self.assertEqual(('lacks' in notes, 'no regular step' in notes), (False, not has_step))


class Series(unittest.TestCase):
    def test_json_behind_a_comment_is_not_taken_for_a_table(self):
        self.assertIn('before its JSON', run('// saved today\n' + json.dumps(records()[:3]), status=3)[1])

    def test_text_that_is_not_utf8_is_rejected_with_the_way_to_convert_it(self):
        for encoding in 'cp1252', 'utf-16':
            self.assertRegex(run(('Übersicht\n\n' + table()).encode(encoding), status=3)[1], 'line 1 is not UTF-8.*iconv -f')

    def test_series_that_move_together_are_one_incident_with_the_earliest_first(self):
        [(since, _, severity, values)] = incidents(table())
        self.assertEqual((since, severity, values),
                         (ROWS[SPIKE - 2][0].timestamp(), 'critical', [ROWS[SPIKE - 2][2], ROWS[SPIKE][1]]))
        self.assertRegex(run(table())[0], r'critical  2024-03-14 11:10:00 .*\n  queue is 1\d\d.*, above the expected')

    def test_each_way_to_save_them_gives_the_same_incidents(self):
        expected = incidents(table())
        forms = {
            'German': table(';', lambda t: f'{t:%d.%m.%Y %H:%M}', lambda x: str(x).replace('.', ',')),
            'American': table(',', lambda t: f'{t:%m/%d/%Y %I:%M %p}', lambda x: f'"{x:,}"'),
            'zone': table(time=lambda t: t.astimezone(timezone(timedelta(hours=2))).isoformat()),
            'milliseconds': table(time=lambda t: f'{t.timestamp() * 1000:.0f}'),
            'only digits': table(time=lambda t: f'{t:%Y%m%d%H%M}'),
            'day numbers': table(time=lambda t: f'{t.timestamp() / 86400 + 25569:.10f}'),
            'Windows': ('sep=\t\n' + table('\t')).replace('\n', '\r\n').encode('utf-8-sig'),
            'title and total': 'Übersicht\n\n' + table() + 'Total,1,2\n',
            'no headings': table().split('\n', 1)[1],
            'latest first': table(rows=ROWS[::-1]),
            'changing units': table(number=lambda x: f'{x} ms' if x < 1000 else f'{x / 1000:.5f} s'),
            'series as rows': 'Series;Time;Value\n' + ''.join(f's{i};{row[0]};{row[i]}\n' for i in (1, 2) for row in ROWS),
            'gzip': gzip.compress(table().encode()),
            'Prometheus': range_query(),
            'newer part first': table(rows=ROWS[900:] + ROWS[:900]),
            'binary units': table(number=lambda x: f'{x} MiB' if x < 1000 else f'{x / 1024:.12f} GiB'),
            'Kibana': table(time=lambda t: f'"{t:%b %-d, %Y @ %T}.000"'),
            'psql': table(' | ').replace('queue\n', 'queue\n---+---+---\n') + '(1200 rows)\n\nTime: 1.2 ms\n',
            'status': long_table('time,quantity,value,note', lambda t, n, x: f'{t},{n},{x},{"bad" if x > 2e3 else "ok"}'),
            'own units': long_table('t,quantity,value', lambda t, n, x: f'{t},{n},{x} {"%" if n == "queue" else "s"}'),
            'a column of units': long_table('t,name,value,unit',
                                            lambda t, n, x: f'{t},{n},' + (f'{x},ms' if x < 1e3 else f'{x / 1e3:.5f},s')),
            'an id first': long_table('probe_id,at,x', lambda t, n, x: f'{len(n)},{t.timestamp():.0f},{x}'),
            'JSON lines': ''.join(json.dumps(record) + '\n' for record in records()) + '{"at": "2024',
            'JSON records': json.dumps(records()),
            'CloudWatch data': metric_data(),
            'CloudWatch statistics': json.dumps({'Label': 'shop', 'Datapoints': records()[::2] + records()[1::2]}),
            'Influx': ''.join(f'my\\ shop,host=a took={a},say="a, b=1",queue={b} {t.timestamp():.0f}000000000\n'
                              for t, a, b in ROWS),
        }
        for name, content in forms.items():
            with self.subTest(name):
                self.assertEqual(incidents(content), expected)

    def test_a_column_of_numbers_tells_series_apart_once_it_is_named(self):
        content = 'time,shop,value\n' + ''.join(f'{row[0]},{i},{row[i]}\n' for row in ROWS for i in (1, 2))
        self.assertIn('--by', run(content)[1])
        self.assertEqual(incidents(content, '--by', 'shop'), incidents(table()))

    def test_series_with_times_of_their_own_are_told_apart_and_the_report_names_the_columns(self):
        content = long_table('quantity,x,at', lambda t, name, x: f'{name},{x},{t + timedelta(seconds=len(name))}')
        report = json.loads(run(content, '--json')[0])
        self.assertEqual((report['series'], report['columns']), (2, {'time': 'at', 'by': ['quantity'], 'value': ['x']}))
        self.assertRegex(run(content)[0], 'Time .--time.: .at.. Name .--by.: .quantity.. Value .--value.: .x.')
        self.assertIn(' in 1 series', run(content, '--by', 'none')[0])

    def test_headings_in_a_comment_count_and_a_second_table_is_rejected(self):
        content = '# ' + table(';', rows=ROWS[:5]) + 'a;-1;2024-03-11 00:21:00;LINUX-RESTART\n# Time;latency;queue\n'
        last = '2024-03-11 00:25:00;1;2\n'
        self.assertEqual(json.loads(run(content + last, '--json')[0])['columns']['value'], ['latency', 'queue'])
        self.assertIn('line 9: a table with other headings', run(content + '# Time;read;written\n' + last, status=3)[1])

    def test_a_hash_switches_a_row_off_among_counted_times_and_fractions(self):
        for content in ('#rate,10\n10,7\n#20,5\n30,9\n40,8\n',
                        'x,at\n7.5,1709596810\n#5.5,1709596820\n9.5,1709596830\n8,1709596840'):
            self.assertEqual(re.findall(r'(\d0),', run(content, '--format', 'scores')[0]), ['10', '30', '40'])

    def test_declarations_of_k6_and_the_order_of_tags_make_no_series(self):
        k6 = [{'type': 'Metric', 'metric': 'a', 'data': {'contains': 'time'}}]
        k6 += [{'type': 'Point', 'metric': 'a', 'data': {'time': t.isoformat(), 'value': x}} for t, x, _ in ROWS[:5]]
        for content in '\n'.join(map(json.dumps, k6)), 'm,a=1,b=2 x=1 1709596800\nm,b=2,a=1 x=2 1709596860\n':
            self.assertIn(' in 1 series', run(content)[0])

    def test_members_and_names_of_records_have_limits(self):
        record = {'time': '2024-03-11 00:00', 'a":' + 'x' * 4093: 1, **{f'c{index}': 1 for index in range(1022)}}
        self.assertIn(' in 1023 series', run(json.dumps([record]))[0])
        self.assertIn('1024 members', run(json.dumps([{**record, 'more': 1}]), status=3)[1])
        self.assertIn('4096 bytes', run(json.dumps([{'x' * 4095: {'a': 1}}]), status=3)[1])

    def test_options_set_the_columns(self):
        self.assertEqual([found[3] for found in incidents(table(), '--value', 'latency', '--time', '1')], [[ROWS[SPIKE][1]]])
        self.assertRegex(run(table(), '--value', 'cpu', status=3)[1], '--value: .*cpu.; there are .latency.')

    def test_a_table_without_times_is_rejected_unless_its_rows_are_counted(self):
        content = 'latency,queue\n' + ''.join(f'{a},{b}\n' for _, a, b in ROWS)
        self.assertIn('--time rows', run(content, status=3)[1])
        self.assertIn(f'since row {SPIKE + 1},', run(content, '--time', 'rows')[0])
        page = run(content, '--time', 'rows', '--format', 'html')[0]
        for part in (f'>row {SPIKE + 1}<td>', f'>row {len(ROWS)}</text>', 'Value (--value): &quot;latency&quot;'):
            self.assertIn(part, page)
        self.assertNotRegex(page, '1970-|UTC')

    def test_times_that_run_on_across_midnight_tell_the_month_from_the_day(self):
        for spelling in ('%m/%d/%Y %R', '%d/%m/%Y %R'):
            content = table(time=lambda t: t.strftime(spelling), rows=ROWS[:400])
            self.assertEqual(run(content, '--format', 'scores'),
                             run(content, '--format', 'scores', '--date-order', 'mdy' if spelling[1] == 'm' else 'dmy'))

    def test_each_row_gets_a_score_that_later_rows_do_not_change(self):
        rows = ROWS[:500] + ROWS[490:] + [(ROWS[-1][0], cell, '') for cell in ('NaN', '+Inf', '-inf', 'undefined')]
        whole = scores(table(rows=rows))
        self.assertEqual([line.split(',')[0] for line in whole], ['timestamp'] + [f'{row[0]:%F %T}' for row in rows])
        self.assertGreaterEqual(float(whole[1 + SPIKE + 10].split(',')[1]), 0.5)
        self.assertIn('line 502: the time goes back', run(table(rows=rows))[1])
        for size in (1, 101, 500, 505, SPIKE + 11):
            self.assertEqual(scores(table(rows=rows[:size])), whole[:size + 1])

    def test_names_stay_text(self):
        content = table().replace('latency', '"=<script>\x1b[2J\n"""')
        page = run(content, '--format', 'html')[0]
        self.assertEqual((page.count('<polygon'), page.count('<script')), (2, 0))
        self.assertIn('=<script>\\x1b[2J\\x0a" is', run(content)[0])

    def test_what_was_guessed_or_not_scored_is_said(self):
        self.assertIn('too short', run(table(rows=ROWS[:100]))[1])
        self.assertEqual(run(table(rows=ROWS[:101]))[1], '')
        self.assertIn('--date-order', run(table(time=lambda t: f'{t:%m/%d/%Y %R}', rows=ROWS[:200]))[1])

    def test_an_unusable_file_gets_a_message_that_names_the_cause(self):
        for content, cause in [
            ('', 'no rows'),
            ('1\n2\n', 'one column'),
            (table() + '2024-03-20 00:00:00,12x4,1\n', 'line 1202: .12x4. in .latency.'),
            (table() + '2024-03-20 00:00:00,5 kg,1\n', 'another unit'),
            (table() + '2024-13-45 00:00:00,1,1\n', 'line 1202: .* is no time'),
            ('time,host,x\n' + ''.join(f'{t},h{i},1\n' for t in (1, 2) for i in range(10001)), 'more than 10000 series'),
            (gzip.compress(table().encode())[:-99], 'cut off'),
            (range_query()[:-9], 'line 1, column'),
            ('{"status": "error", "error": "bad step"}', 'bad step'),
            ('{"data": {"result": [{"metric": {}, "value": [1, "1"]}]}}', 'instant query'),
            ('{"data": {"result": [{"metric": {}, "values": [[1, "+Inf"], [2, "x"]]}]}}', 'sample 2'),
        ]:
            with self.subTest(cause):
                self.assertRegex(run(content, status=3)[1], cause)

    def test_wrong_options_are_rejected(self):
        for options in (['--sensitivity', 'nan'], ['--vote', 'all'], ['--table', '--format', 'html']):
            self.assertIn(options[0], run('', *options, status=2)[1])


class Tables(unittest.TestCase):
    def test_rows_are_scored_without_their_label(self):
        plain = 'f99,f100\n' + ''.join(f'{a},{b}\n' for _, a, b in ROWS)
        labelled = 'f99,f100,label\n' + ''.join(f'{a},{b},{int(b > 55)}\n' for _, a, b in ROWS)
        found = scores(labelled, '--table')
        self.assertEqual((found[0], len(found)), ('anomaly_score', len(ROWS) + 1))
        self.assertEqual(found, scores(plain, '--table'))
        self.assertRegex(run(labelled, '--table')[0], f'line {SPIKE + 2}: .* f99 = ')


class Node(unittest.TestCase):
    def test_it_says_how_many_series_it_watches_and_which_metric_is_missing(self):
        troupe = os.path.abspath(os.environ['TROUPE'])
        folder = self.enterContext(tempfile.TemporaryDirectory())
        place = {'cwd': folder, 'env': dict(os.environ, HOME=folder, XDG_STATE_HOME=folder), 'text': True}
        settings = ['http.port=0', 'log.file=log', 'store.file=store.db', 'anomalies.step=10ms',
                    'anomalies.watch=[typo_total]']
        node = self.enterContext(subprocess.Popen([troupe, 'node', *(f'--set={each}' for each in settings)],
                                                  stdout=subprocess.PIPE, stderr=subprocess.STDOUT, **place))
        self.addCleanup(node.terminate)
        url = next(filter(None, (re.search(r'http://[\d.:]+', line) for line in node.stdout)))[0]
        for _ in range(300):
            done = subprocess.run([troupe, 'anomalies', '--node', url], capture_output=True, check=True, **place)
            if ' in 0 series' not in done.stdout:
                break
            clock.sleep(0.1)
        self.assertRegex(done.stdout, r' in [1-9]\d* series')
        self.assertIn('typo_total does not exist', done.stderr)


if __name__ == '__main__':
    unittest.main()
