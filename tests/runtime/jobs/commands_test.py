"""The commands `jobs` and `store` with real processes, on SQLite and on PostgreSQL.

TROUPE names the program of ledger.cpp. TROUPE_KILLS is the number of kills of a backup and of a restore.
"""

import contextlib
import glob
import json
import os
import random
import re
import resource
import shutil
import signal
import sqlite3
import subprocess
import tempfile
import time
import unittest
import urllib.request
from pathlib import Path

from undeclared_tables import UndeclaredTables, UndeclaredTablesOfOtherRoles

PROGRAM = os.path.abspath(os.environ['TROUPE'])
RELEASED = Path(__file__).resolve().parents[2] / 'released/6f3ceb9'
TOOLS = Path(max(glob.glob('/usr/lib/postgresql/*/bin')))
SERVER = Path(tempfile.mkdtemp())
OWNER = 'nobody' if os.getuid() == 0 else None  # PostgreSQL does not run as root.
MANY_NOTES = '''INSERT INTO ledger_notes (amount) WITH RECURSIVE n (i) AS
    (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 30000) SELECT i * CAST(100000000000000 AS BIGINT) FROM n'''


def server(tool, *arguments):
    subprocess.run([TOOLS / tool, '-D', 'data', *arguments], cwd=SERVER, user=OWNER, check=True, stdout=subprocess.DEVNULL)


def start_server():
    server('pg_ctl', '-l', 'log', '-o', f"-F -h '' -k {SERVER}", 'start')


def setUpModule():
    unittest.addModuleCleanup(shutil.rmtree, SERVER)
    shutil.chown(SERVER, OWNER or os.getuid())
    server('initdb', '--no-sync', '--no-locale', '-E', 'UTF8', '--auth=trust', '-U', 'troupe')
    start_server()
    unittest.addModuleCleanup(server, 'pg_ctl', '-m', 'immediate', 'stop')


def until(condition):
    deadline = time.monotonic() + 90
    while not condition():
        assert time.monotonic() < deadline, 'the condition never held'
        time.sleep(0.05)


def small_disk():
    signal.signal(signal.SIGXFSZ, signal.SIG_IGN)
    resource.setrlimit(resource.RLIMIT_FSIZE, (200_000, 200_000))


def without_log(lines):
    """Each restore adds to the audit log."""
    return [line for line in lines if not re.match(r'INSERT INTO (public\.|")troupe_audit', line)]


class Sqlite:
    serial = 'INTEGER PRIMARY KEY AUTOINCREMENT'
    unchecked = ''
    blob = "x'{}'"

    def __init__(self, folder):
        self.file = Path(tempfile.mkdtemp(dir=folder)) / 'store.sqlite'
        self.setting = f'store.file={self.file}'

    def connect(self):
        return contextlib.closing(sqlite3.connect(self.file, timeout=60, isolation_level=None))

    def sql(self, statement):
        with self.connect() as connection:
            return [str(row[0]) for row in connection.execute(statement)]

    def dump(self):
        with self.connect() as connection:
            return without_log(connection.iterdump())

    def load_release(self):
        shutil.copy(RELEASED / 'filled.sqlite', self.file)


class Postgresql:
    serial = 'SERIAL PRIMARY KEY'
    unchecked = 'SET session_replication_role = replica; '
    blob = "'\\x{}'"

    def __init__(self, folder, options=''):
        name = Path(tempfile.mkdtemp(dir=folder)).name
        self.address = f'user=troupe host={SERVER} dbname=postgres'
        self.sql(f'CREATE DATABASE {name} {options}')
        self.address = f'user=troupe host={SERVER} dbname={name}'
        self.setting = f'store.postgresql={self.address}'

    def sql(self, statement):
        return subprocess.check_output([TOOLS / 'psql', '-XAtq', '-v', 'ON_ERROR_STOP=1', self.address],
                                       input=statement, text=True).splitlines()

    def dump(self):
        lines = subprocess.check_output([TOOLS / 'pg_dump', '--inserts', self.address], text=True).splitlines()
        return without_log(line for line in lines if line and not line.startswith(('--', '\\')))

    def load_release(self):
        self.sql((RELEASED / 'state/postgresql.sql').read_text())


def content(store):
    """The engine's own dump, without the leases, whose numbers may rise."""
    return sorted(line for line in store.dump() if not (line.startswith('INSERT') and 'troupe_leases' in line))


class OnEitherEngine:
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.store = self.engine(self.folder)
        self.command('store migrate')

    def spawn(self, words, store=None, **options):
        settings = ['--set', (store or self.store).setting, '--set', 'store.timeout=30s']
        process = subprocess.Popen([PROGRAM, *words.split(), *settings],
                                   cwd=self.folder, env={**os.environ, 'XDG_STATE_HOME': str(self.folder)}, text=True,
                                   stdout=subprocess.PIPE, stderr=subprocess.PIPE, **options)
        self.enterContext(process)
        self.addCleanup(process.kill)
        return process

    def command(self, words, store=None, code=0, **options):
        process = self.spawn(words, store, **options)
        out, errors = process.communicate(timeout=120)
        self.assertEqual(process.returncode, code, out + errors)
        return out + errors if code else out

    def node(self, name='alpha'):
        process = self.spawn(f'node --set http.port=0 --set log.level=off --set jobs.lease_time=3s --set node.name={name}')
        process.url = process.stdout.readline().split()[-1]
        return process

    def hold_job(self):
        (self.folder / 'hold').touch()
        until((self.folder / 'held').exists)
        return self.store.sql("SELECT scheduled_ms FROM job_history WHERE outcome = 'running' AND name = 'close'")[0]

    def outcomes(self, scheduled_ms):
        return self.store.sql(
            f"SELECT outcome FROM job_history WHERE name = 'close' AND scheduled_ms = {scheduled_ms} ORDER BY number")

    def fencing(self, store):
        return {name: int(number)
                for name, number in map(str.split, store.sql("SELECT name || ' ' || fencing FROM troupe_leases"))}

    def test_another_node_repeats_the_run_of_one_that_is_killed(self):
        first = self.node()
        scheduled_ms = self.hold_job()
        second = self.node('beta')
        first.kill()
        until(lambda: 'succeeded' in self.outcomes(scheduled_ms))
        self.assertEqual(self.outcomes(scheduled_ms)[0], 'lost')
        self.assertEqual(self.store.sql(f'SELECT count(*) FROM ledger_runs WHERE scheduled_ms = {scheduled_ms}'), ['1'])
        self.assertIn('no \\x1b[2Jpaper', self.command(f'jobs run print --node {second.url}', code=1))
        self.assertIn('job run', self.command('audit show'))
        metrics = urllib.request.urlopen(second.url + '/metrics').read().decode()
        self.assertIn('troupe_job_failed_runs{name="print"} 1', metrics)
        self.assertRegex(metrics, 'troupe_database_query_seconds_count [1-9]')

    def test_jobs_are_listed_run_and_interrupted_without_a_node(self):
        self.assertIn('store-check succeeded', self.command('jobs run store-check'))
        self.assertIn('it has close, print, store-check', self.command('jobs run nothing', code=3))
        (self.folder / 'hold').touch()
        running = self.spawn('jobs run close')
        until((self.folder / 'held').exists)
        self.assertIn('is running', self.command('jobs run close', code=3))
        running.terminate()
        self.assertEqual(running.wait(), 4)
        jobs = json.loads(self.command('jobs list --json'))
        self.assertEqual([job['last'] and job['last']['outcome'] for job in jobs], ['failed', None, 'succeeded'])
        self.assertIn('stopped', self.command('jobs history close'))

    def test_a_backup_restores_to_an_equal_store_also_by_way_of_the_other_engine(self):
        every_byte, no_byte = self.store.blob.format(bytes(range(256)).hex()), self.store.blob.format('')
        self.store.sql(f'''INSERT INTO ledger_notes VALUES (NULL, NULL, NULL, NULL),
            ('', {no_byte}, 0.30000000000000004, 0),
            ('ü''); --\n\\x41', {every_byte}, -1.5e100, -9223372036854775807),
            ('007', {self.store.blob.format('31')}, 1, 1)''')
        self.store.sql('INSERT INTO ledger_entries (account) VALUES (1), (NULL)')
        self.command('jobs run close')
        self.command('store backup saved')
        self.assertEqual((self.folder / 'saved').stat().st_mode & 0o777, 0o600)
        before = sorted(self.store.dump())
        self.store.sql('DELETE FROM ledger_notes')
        self.command('store restore saved')
        self.assertEqual(sorted(self.store.dump()), before)

        fresh, other = self.engine(self.folder), self.other_engine(self.folder)
        self.command('store restore saved', fresh)
        self.assertEqual(content(fresh), content(self.store))
        self.command('store restore saved', other)
        self.command('store backup moved', other)
        self.command('store restore moved', fresh)
        self.assertEqual([line for line in set(content(fresh)) ^ set(content(self.store)) if ':last_backup' not in line], [])

    def test_check_and_backup_work_beside_a_node_and_restore_does_not(self):
        self.store.sql(MANY_NOTES)
        (self.folder / 'write').touch()
        node = self.node()
        until(lambda: self.store.sql('SELECT 1 FROM ledger_entries'))
        self.command('store check')
        self.command('store backup saved')
        self.assertIn('stop all nodes', self.command('store restore saved', code=3))
        node.kill()
        node.wait()
        self.command('store restore saved')
        self.assertEqual(self.store.sql('SELECT count(*) FROM ledger_entries'),
                         self.store.sql('SELECT total FROM ledger_totals'))

    def test_a_restore_never_lowers_a_fencing_number(self):
        self.command('jobs run close')
        self.command('store backup saved')
        self.command('jobs run close')
        self.command('jobs run store-check')
        latest = self.fencing(self.store)
        self.command('store restore saved')
        self.assertEqual(self.fencing(self.store), latest)
        fresh = self.engine(self.folder)
        self.command('store restore saved', fresh)
        self.assertGreater(self.fencing(fresh)[':job:close'], latest[':job:close'])

    def test_a_store_of_an_earlier_release_is_backed_up_and_restored_over_newer_tables(self):
        old = self.engine(self.folder)
        old.load_release()
        self.command('store check', old)
        self.command('store backup saved', old)
        self.command('store restore saved')
        self.assertEqual(*[[line.replace(', DEFAULT)', ')') for line in content(each) if line.startswith('INSERT')]
                           for each in (old, self.store)])
        self.command('jobs run close')
        self.command('store check')

    def test_damaged_files_a_full_disk_and_kills_lose_nothing(self):
        self.store.sql(MANY_NOTES)
        self.command('store backup saved')
        saved = (self.folder / 'saved').read_bytes()
        self.assertIn('cannot write', self.command('store backup saved', code=3, preexec_fn=small_disk))
        self.assertEqual([file.read_bytes() for file in self.folder.glob('saved*')], [saved])
        self.store.sql('UPDATE ledger_totals SET total = 7')
        for reason, damaged in [('cut', saved[:-67]), ('damaged', saved.replace(b'1234', b'1235')),
                                ('after its end', saved * 2),
                                ('version 2', saved.replace(b'backup 1', b'backup 2')), ('no file of', b'a letter')]:
            (self.folder / 'bad').write_bytes(damaged)
            self.assertIn(reason, self.command('store restore bad', code=3))
        self.assertIn('not replaced', self.command('store backup bad', code=2))
        self.assertEqual(self.store.sql('SELECT total FROM ledger_totals'), ['7'])
        for words in ['store backup saved', 'store restore saved'] * int(os.environ.get('TROUPE_KILLS', 2)):
            process = self.spawn(words)
            time.sleep(random.uniform(0.02, 0.25))
            process.kill()
            process.communicate()
            self.command('store check --backup saved')
            self.assertEqual(self.store.sql('SELECT count(*) FROM ledger_notes'), ['30000'])
        self.command('store check')

    def test_a_check_names_each_problem(self):
        self.assertIn('there is no store', self.command('store check', self.engine(self.folder), code=3))
        for statement, problem in [('INSERT INTO ledger_entries (account) VALUES (2)', 'nothing in ledger_totals: 1'),
                                   ("UPDATE troupe_audit_head SET hash = 'x'", 'troupe_audit: records at the end'),
                                   ('DROP TABLE ledger_runs', 'ledger_runs: the table is missing')]:
            self.store.sql(self.store.unchecked + statement)
            self.assertIn(problem, self.command('store check', code=1))
        self.assertIn('ledger_runs', self.command('jobs run store-check', code=1))

    def test_a_restore_mends_the_audit_log_up_to_the_backup_and_hides_no_later_damage(self):
        self.command('store backup empty')
        for words in 'restore empty', 'restore empty', 'backup saved', 'restore empty':
            self.command('store ' + words)
        known_hash = self.command('audit verify').split()[-1]
        self.store.sql('DELETE FROM troupe_audit WHERE sequence < 3')
        self.command('store restore saved')
        self.assertIn('Records: 4', self.command(f'audit verify --known-hash {known_hash}'))
        self.store.sql('DELETE FROM troupe_audit WHERE sequence > 2')
        self.assertIn('does not verify: record 3 is missing', self.spawn('store restore saved').communicate()[1])

    def test_a_restore_brings_back_a_table_that_was_dropped(self):
        self.command('store backup saved')
        before = content(self.store)
        for table in ['ledger_runs', 'troupe_values']:
            self.store.sql(f'DROP TABLE {table}')
        self.command('store restore saved')
        self.assertEqual(content(self.store), before)


class OnSqlite(OnEitherEngine, UndeclaredTables, unittest.TestCase):
    engine, other_engine = Sqlite, Postgresql

    def test_a_restore_changes_nothing_beside_any_open_connection_or_on_a_full_disk(self):
        self.store.sql(MANY_NOTES)
        self.command('store backup saved')
        self.store.sql('DELETE FROM ledger_notes')
        with self.store.connect() as connection:
            connection.execute('SELECT * FROM troupe_identity').fetchall()
            self.assertIn('stop all nodes', self.command('store restore saved', code=3))
        before = self.store.dump()
        self.command('store restore saved', code=3, preexec_fn=small_disk)
        self.assertEqual(self.store.dump(), before)

    def test_real_numbers_keep_their_last_bit(self):
        numbers = [4.171648147631268e-299, 5e-324, 0.1 + 0.2, float('-inf')]
        with self.store.connect() as connection:
            connection.executemany('INSERT INTO ledger_notes (ratio) VALUES (?)', zip(numbers))
        self.command('store backup saved')
        self.command('store restore saved')
        self.assertEqual(self.store.sql('SELECT ratio FROM ledger_notes'), list(map(str, numbers)))

    def test_a_check_finds_overwritten_pages(self):
        self.store.sql(MANY_NOTES)
        self.command('store backup saved')
        for offset in [409_600, 0]:
            with open(self.store.file, 'r+b') as file:
                file.seek(offset)
                file.write(b'?' * 4096)
            self.assertIn('damaged', self.command('store check', code=1))
            self.command('store backup saved', code=3)
            self.assertIn('move it away', self.command('store restore saved', code=3))


class OnPostgresql(OnEitherEngine, UndeclaredTablesOfOtherRoles, unittest.TestCase):
    engine, other_engine = Postgresql, Sqlite

    def test_a_run_is_repeated_after_the_server_has_crashed_in_it(self):
        self.node()
        scheduled_ms = self.hold_job()
        server('pg_ctl', '-m', 'immediate', 'stop')
        (self.folder / 'held').unlink()
        start_server()
        until(lambda: 'succeeded' in self.outcomes(scheduled_ms))
        self.assertEqual(self.store.sql(f'SELECT count(*) FROM ledger_runs WHERE scheduled_ms = {scheduled_ms}'), ['1'])

    @unittest.skipUnless(os.path.exists('/usr/sbin/pgbouncer'), 'pgbouncer is absent')
    def test_all_but_a_restore_works_through_a_pooler(self):
        (SERVER / 'pooler').write_text(f'[databases]\nbooks = {self.store.address}\n[pgbouncer]\npool_mode = transaction\n'
                                       f'auth_type = any\nunix_socket_dir = {SERVER}\n')
        pooler = self.enterContext(subprocess.Popen(['/usr/sbin/pgbouncer', '-q', 'pooler'], cwd=SERVER, user=OWNER))
        self.addCleanup(pooler.kill)
        until((SERVER / '.s.PGSQL.6432').exists)
        self.store.setting = f'store.postgresql=user=troupe host={SERVER} port=6432 dbname=books'
        for words in ['jobs run close', 'jobs list', 'store check', 'store backup saved']:
            self.command(words)
        self.assertIn('pooler', self.command('store restore saved', code=2))

    def test_a_backup_has_the_rows_of_tables_that_are_rewritten_or_replaced_while_it_waits(self):
        for change in ['ALTER TABLE zzz ALTER x TYPE BIGINT',
                       'ALTER TABLE zzz RENAME TO yyy; ALTER TABLE yyy ALTER x TYPE INT']:
            self.execute('DROP TABLE IF EXISTS aaa; CREATE TABLE aaa (x INT)',
                         'CREATE TABLE IF NOT EXISTS zzz AS SELECT 7 AS x')
            with subprocess.Popen([TOOLS / 'psql', '-XAtq', self.store.address], stdin=subprocess.PIPE,
                                  stdout=subprocess.PIPE, text=True) as other:
                print('BEGIN; LOCK aaa; SELECT 1;', file=other.stdin, flush=True)
                other.stdout.readline()
                backup = self.spawn('store backup saved')
                until(lambda: self.store.sql('SELECT 1 FROM pg_locks WHERE NOT granted'))
                self.execute(change)
            self.assertEqual(backup.wait(), 0)
            self.command('store restore saved --all-tables')
            self.assertEqual(self.values('yyy' if 'yyy' in change else 'zzz'), ['7'])

    def test_a_read_only_database_of_another_encoding_is_backed_up_and_its_texts_keep_their_meaning(self):
        latin, other = [Postgresql(self.folder, "TEMPLATE template0 ENCODING 'LATIN1'") for _ in range(2)]
        for store in latin, other, self.store:
            store.sql('CREATE TABLE towns (x VARCHAR(4))')
        self.command('store migrate', latin)
        # The store passes its own UTF-8 through unconverted.
        latin.sql(r"INSERT INTO towns VALUES (E'K\xf6ln'), (NULL); INSERT INTO troupe_settings VALUES (E'\xe2\x82\xac', '')")
        latin.sql(f'ALTER DATABASE {latin.address.split("=")[-1]} SET default_transaction_read_only = on')
        self.command('store check', latin)
        self.command('store backup saved', latin)
        for store, town in (self.store, '4bc3b66c6e'), (other, '4bf66c6e'):
            self.command('store restore saved', store)
            stored = "SELECT encode(convert_to({}, getdatabaseencoding()), 'hex') FROM {} ORDER BY 1"
            self.assertEqual(store.sql(stored.format('x', 'towns')), [town, ''])
            self.assertIn('e282ac', store.sql(stored.format('name', 'troupe_settings')))

    def test_a_check_finds_an_index_that_lacks_a_row_if_amcheck_is_installed(self):
        switch = "UPDATE pg_index SET indisready = NOT indisready WHERE indrelid = 'ledger_totals'::regclass"
        self.store.sql(f'CREATE EXTENSION amcheck; {switch}; INSERT INTO ledger_totals VALUES (2, 0); {switch}')
        self.assertIn('ledger_totals_pkey', self.command('store check', code=1))


if __name__ == '__main__':
    unittest.main(verbosity=2)
