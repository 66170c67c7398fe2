"""A server of PostgreSQL that listens only in the folder of a test."""

import contextlib
import glob
import os
import shutil
import subprocess


@contextlib.contextmanager
def own_postgresql(folder):
    """Yields the settings of a node, and a function that executes a statement."""
    tools, options = max(glob.glob('/usr/lib/postgresql/*/bin')), {'cwd': folder, 'text': True}
    if os.getuid() == 0:  # PostgreSQL does not run as root.
        shutil.chown(folder, 'nobody')
        options['user'] = 'nobody'

    def call(tool, *words):
        return subprocess.check_output([f'{tools}/{tool}', *words], **options).strip()

    def execute(statement):
        return call('psql', '-XAt', '-d', settings['store.postgresql'], '-c', statement)

    settings = {'store.postgresql': f'user=troupe dbname=postgres host={folder}', 'store.timeout': '60s'}
    call('initdb', '--no-sync', '--no-locale', '-E', 'UTF8', '--auth=trust', '-U', 'troupe', 'data')
    call('pg_ctl', '-D', 'data', '-l', 'log', '-o', f"-F -h '' -k {folder}", 'start')
    try:
        yield settings, execute
    finally:
        call('pg_ctl', '-D', 'data', '-m', 'immediate', 'stop')
