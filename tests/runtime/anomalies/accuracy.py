"""Scores `troupe anomalies` on labelled series and tables, and fails if a figure falls below its floor."""
import argparse
import json
import os
import subprocess
import sys
import tempfile
from pathlib import Path

SHARED = Path(__file__).resolve().parents[4] / 'shared'
DATA = SHARED / 'data/anomaly'
WINDOWS = DATA / 'nab/windows.json'


def tool(name, *arguments):
    return subprocess.check_output([sys.executable, '-B', SHARED / 'tools' / name, *map(str, arguments)])


def evaluate(source, options, *scorer):
    """Runs the scorer on the scores of all files of a folder."""
    with tempfile.TemporaryDirectory() as folder:
        for path in source.rglob('*.csv*'):
            target = Path(folder, str(path.relative_to(source)).removesuffix('.gz'))
            target.parent.mkdir(exist_ok=True)
            command = [os.environ['TROUPE'], 'anomalies', path, '--format', 'scores', *options]
            target.write_bytes(subprocess.run(command, check=True, capture_output=True).stdout)
        return json.loads(tool(*scorer, folder, '--json'))


def numenta(*options):
    series = DATA / 'nab/data'
    report = evaluate(series, options, 'score_anomaly.py', 'nab', '--windows', WINDOWS, '--data', series,
                      '--threshold', 0.5, '--per-file', '--results')['standard']
    print(f"Numenta {' '.join(options)}: {report['nab']:.1f}, {report['windows_hit']} of {report['windows']} windows, "
          f"{report['fp_rows']} false alarms", flush=True)
    return report


def check_numenta(_):
    return numenta()['nab'] >= 70


def check_votes(_):
    options = [('--vote', vote) for vote in ('majority', 'consensus')]
    options += [('--mode', mode) for mode in ('statistics', 'ensemble', 'both')]
    return min(numenta(*option)['nab'] for option in options) >= 50


def check_services(arguments):
    with tempfile.TemporaryDirectory() as folder:
        tool('service_series.py', 'make', '--seed', arguments.seed, '--count', arguments.count, '--output', folder)
        report = evaluate(Path(folder), [], 'service_series.py', 'score', '--truth', folder, '--results')
    recall = {group: round(found['recall'], 3) for group, found in report['incidents'].items()}
    false_alarms = {group: round(rate, 3) for group, rate in report['false_alarms_per_series_week'].items()}
    print(f'services: recall {recall}\nfalse alarms for each series and week {false_alarms}')
    return recall['all'] >= 0.9 and false_alarms['all'] <= 0.3


def check_tables(_):
    tables = DATA / 'tabular'
    report = evaluate(tables, ['--table'], 'score_anomaly.py', 'tabular', '--labels', tables, '--scores')
    areas = {name: round(figures['auc_roc'], 4) for name, figures in report.items()}
    mean = sum(areas.values()) / len(areas)
    print(f'tables: mean ROC {mean:.4f} of {areas}')
    return mean >= 0.91


def main():
    checks = {'numenta': check_numenta, 'votes': check_votes, 'services': check_services, 'tables': check_tables}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('parts', nargs='+', choices=checks)
    parser.add_argument('--seed', type=int, default=11)
    parser.add_argument('--count', type=int, default=24)
    arguments = parser.parse_args()
    if not DATA.is_dir():
        print(f'skipped: {DATA} is not here')
        return 77
    return 0 if all([checks[part](arguments) for part in arguments.parts]) else 1


if __name__ == '__main__':
    sys.exit(main())
