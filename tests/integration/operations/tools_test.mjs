// The files for operators, each with the program that reads it.
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import test from 'node:test';
import { eventually, program, readText, run, source, startNode, startProcess, temporaryFolder } from './running_node.mjs';

test('every query of the dashboard and every metric of an alert has data in Prometheus', async context => {
  const certificates = temporaryFolder();
  run(program, ['cluster', 'certs', 'alpha', '--to', certificates]);
  const node = await startNode(context, `${readText(`${certificates}/alpha.yaml`)}  listen: 127.0.0.1:0\nlearning: {enabled: true}\n`);
  fs.writeFileSync(`${node.home}/finding.json`, '{"rule": "slow_query", "severity": "low"}');
  node.troupe('findings', 'import', `${node.home}/finding.json`, '--project', 'shop', '--config', node.configFile);
  const configFile = path.join(node.home, 'prometheus.yml');
  fs.writeFileSync(configFile, readText(source('config/prometheus.yml'))
    .replace('8080', node.port).replaceAll('10s', '1s').replace('alerts/', source('config/alerts/')));
  const prometheus = startProcess(context, 'prometheus',
    [`--config.file=${configFile}`, `--storage.tsdb.path=${node.home}/data`, '--web.listen-address=127.0.0.1:0']);
  await eventually(() => prometheus.output.includes('ready to receive web requests'));
  const [, address] = await eventually(() => prometheus.output.match(/address=(127\.0\.0\.1:[1-9]\d*)/));
  const ask = async target => (await fetch(`http://${address}/api/v1/${target}`)).json();

  const panels = JSON.parse(readText(source('config/grafana/troupe.json'))).panels;
  const queries = panels.flatMap(panel => panel.targets.map(({ expr }) => expr.replaceAll('$instance', '.*').replaceAll('$__rate_interval', '1m')));
  const selectors = readText(source('config/alerts/node.yaml')).split('rules:')[1].match(/\b(troupe|process)_\w+(\{.*?\})?/g);
  for (const query of [...queries, ...selectors]) {
    await eventually(async () => {
      await node.discover('&use_cache=false');
      await node.call('/v1/feedback?id=1&verdict=right', { method: 'POST', token: node.token() });
      await node.call('/v1/findings', { token: node.token() });
      const { error, data } = await ask(`query?${new URLSearchParams({ query })}`);
      assert.ifError(error);
      return data.result.some(series => Number.isFinite(Number(series.value[1])));
    }).catch(cause => assert.fail(`${query}: ${cause}`));
  }
  const groups = (await ask('rules')).data.groups.map(group => group.name);
  assert.ok(groups.includes('troupe_node') && groups.includes('troupe_objective_answered_in_time'));
  context.diagnostic(`${queries.length} queries of ${panels.length} panels`);
});

test('each alert fires for its cause, and none for a healthy node', () => {
  const tests = source('tests/integration/operations/alerts_test.yaml');
  run('promtool', ['test', 'rules', tests]);
  for (const [, name] of readText(source('config/alerts/node.yaml')).matchAll(/alert: (\w+)/g)) assert.ok(readText(tests).includes(name), name);
});

test('each alert of the runtime has a test of its own and a remedy', () => {
  const tests = source('tests/integration/operations/runtime_alerts_test.yaml');
  run('promtool', ['test', 'rules', tests]);
  for (const [, name] of readText(source('config/alerts/runtime.yaml')).matchAll(/alert: (\w+)/g)) {
    assert.ok(readText(tests).includes(`- name: ${name} `), name);
    assert.ok(readText(source('docs/guides/troubleshooting.md')).includes(`| ${name} |`), name);
  }
});

// `./dev check monitoring` runs their queries. Some metrics have no series in a healthy node, so it would miss a wrong name.
test('rules and dashboards read only documented metrics', () => {
  const documented = readText(source('docs/reference/metrics.md'));
  for (const file of ['alerts/runtime.yaml', ...['services', 'versions', 'cluster', 'caf'].map(name => `grafana/${name}.json`)]) {
    for (const name of readText(source(`config/${file}`)).match(/(?<!name: )\btroupe_\w+/g)) {
      assert.ok(documented.includes(`| \`${name.replace(/_(bucket|count)$/, '')}\` |`), `${file}: ${name}`);
    }
  }
});

test('systemd accepts the unit and rates its exposure at 2.0 at most', context => {
  const unit = path.join(temporaryFolder(), 'troupe.service');
  fs.writeFileSync(unit, readText(source('config/systemd/troupe.service')).replaceAll('/usr/bin/troupe', program), { mode: 0o644 });
  const verified = spawnSync('systemd-analyze', ['verify', '--man=no', unit], { encoding: 'utf8' });
  assert.equal(verified.status, 0, verified.stderr);
  assert.doesNotMatch(verified.stderr, /troupe\.service/);
  assert.match(readText(unit), /^RestrictAddressFamilies=.*AF_UNIX/m, 'libpq uses a Unix socket if no host is named');
  context.diagnostic(run('systemd-analyze', ['security', '--offline=true', '--threshold=20', unit]).trim().split('\n').at(-1));
  run(program, ['config', 'check', source('config/systemd/troupe.yaml')]);
});

test('each manual page has all options of its --help, and man shows it without a warning', () => {
  const folder = temporaryFolder();
  run(program, ['help', '--man-pages', folder]);
  assert.ok(fs.existsSync(path.join(folder, 'troupe-cache-save.1')));
  for (const page of fs.readdirSync(folder)) {
    const shown = spawnSync('man', ['--warnings', '--local-file', path.join(folder, page)],
      { encoding: 'utf8', env: { PATH: process.env.PATH, MANWIDTH: '200' } });
    assert.equal(shown.stderr, '', page);
    const help = run(program, [...path.basename(page, '.1').split(/(?<!-dead)-/).slice(1), '--help']);
    for (const option of help.match(/--[a-z-]+/g)) assert.ok(shown.stdout.includes(option), `${page} lacks ${option}`);
  }
  assert.equal(run(program, ['help', 'operations']), readText(source('docs/guides/operations.md')));
  assert.throws(() => run(program, ['help', 'nothing']), /one of the topics .*cluster, concepts, configuration, /);
});

test('help prints each guide of the main path under the topic that the index names', () => {
  const rows = [...readText(source('docs/README.md')).matchAll(/^\| \d+ \| \[.*\]\((guides\/.*)\) \| .* \| `(.*)` \|$/gm)];
  assert.equal(rows.length, 8);
  for (const [, page, topic] of rows) assert.equal(run(program, ['help', topic]), readText(source(`docs/${page}`)), topic);
});

test('help accepts the topics of earlier releases, and does not list them', () => {
  const pages = { versions: 'new-code', 'cluster-details': 'cluster', 'operations-details': 'operations',
    'rollout-details': 'rollouts', 'serving-details': 'serving' };
  const listed = run(program, ['--help']).match(/The topics of `troupe help` are ([^.]+)\./)[1].split(/,\s+/);
  for (const [topic, page] of Object.entries(pages)) {
    assert.equal(run(program, ['help', topic]), readText(source(`docs/guides/${page}.md`)));
    assert.ok(listed.includes(page) && !listed.includes(topic), topic);
  }
});

test('bash completes commands, options, choices and keys', () => {
  const complete = line => run('bash', ['-c',
    `source <('${program}' completion bash); COMP_WORDS=(${line}); COMP_CWORD=${line.split(' ').length - 1}; _troupe; echo "\${COMPREPLY[*]}"`]).trim();
  assert.equal(complete('troupe di'), 'discover diff');
  assert.equal(complete('troupe cache save --tok'), '--token-file');
  assert.equal(complete('troupe discover x.pcap --mode a'), 'accurate');
  assert.equal(complete('troupe token v'), 'viewer');
  assert.equal(complete('troupe node --set http.po'), 'http.port=');
  assert.equal(complete('troupe discover x'), '', 'bash then completes file names');
});
