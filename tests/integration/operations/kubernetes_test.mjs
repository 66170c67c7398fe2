import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import https from 'node:https';
import net from 'node:net';
import os from 'node:os';
import test from 'node:test';
import { eventually, importPackage, program, readText, run, source, startProcess, temporaryFolder } from './running_node.mjs';

const { parseAllDocuments } = await importPackage('yaml');
const text = readText(source('config/kubernetes/troupe.yaml'));
const objectsIn = yaml => parseAllDocuments(yaml).map(document => document.toJS());

async function validate(yaml) {
  for (const object of objectsIn(yaml)) {
    const models = await importPackage(`kubernetes-models/${object.apiVersion}/${object.kind}`);
    new models[object.kind](object).validate();
  }
}

test('each object fits the schema of its kind, and a wrong one does not', async () => {
  await validate(text);
  await assert.rejects(validate(text.replace('containerPort: 7000', 'containerPort: cluster')), /containerPort/);
  await assert.rejects(validate(text.replace('maxReplicas', 'mostReplicas')), /maxReplicas/);
});

test('the environment production guards served models', () => {
  const shown = run(program, ['config', 'show', '--environment', 'production']);
  assert.match(shown, /max_json_values\W+1048576/);
});

test('the pods verify their database, and keep a majority if an update takes one while another is unready', () => {
  assert.match(text, /sslmode=verify-full&sslrootcert=\/run\/troupe\/secrets\//);
  const { minReplicas } = objectsIn(text).find(object => object.kind === 'HorizontalPodAutoscaler').spec;
  assert.ok(minReplicas - 2 > minReplicas / 2);
});

const hasIpv6 = Object.values(os.networkInterfaces()).flat().some(each => each.address === '::1');

test('a node starts with the arguments, the environment and the configuration of the pod, and answers its probes', { skip: !hasIpv6 && 'loopback has no IPv6' }, async context => {
  assert.doesNotMatch(text, /podIP|0\.0\.0\.0/, 'the address of a pod may be one of IPv6');
  const folder = temporaryFolder();
  const reserved = net.createServer().listen(0, '::1');
  await once(reserved, 'listening');
  const { port } = reserved.address();
  // Only paths, addresses and ports differ from those in the pod.
  const local = text.replace(/join: .*/, 'join: "[::1]:7000"')
    .replaceAll(/\/run\/troupe\/\w+|\/var\/lib\/troupe/g, folder).replaceAll('$(POD_NAME)', 'troupe-0')
    .replaceAll('[::]', '[::1]').replaceAll('"::"', '"::1"').replaceAll(/[\w.-]+\.troupe\.svc/g, 'localhost').replaceAll(':7000', `:${port}`);
  const named = kind => objectsIn(local).find(object => object.kind === kind);
  const [container] = named('StatefulSet').spec.template.spec.containers;
  assert.equal(container.image, run(program, ['--version']).trim().replace(' ', ':'));
  fs.writeFileSync(`${folder}/troupe.yaml`, named('ConfigMap').data['troupe.yaml']);
  run(program, ['cluster', 'certs', 'troupe-0', '--also', 'troupe.troupe.svc', '--also', 'localhost', '--to', folder]);
  await once(reserved.close(), 'close');
  const ofImage = [...readText(source('Dockerfile')).matchAll(/^ENV (.*)/gm)].flatMap(([, line]) => line.split(' '))
    .map(pair => pair.replace(/\/var\/lib(\/troupe)?/, folder).split('='));
  const env = Object.fromEntries([...ofImage, ...container.env.map(({ name, value }) => [name, value ?? 'troupe-0'])]);
  assert.equal(env.TROUPE__HTTP__ADDRESS, '::1', 'the address of the image would outrank the ConfigMap');
  const child = startProcess(context, program, [...container.args, '--set=http.port=0'], { env });
  const [, url] = await eventually(() => assert.equal(child.exitCode, null, child.output) ?? child.output.match(/troupe-0 listens on (\S+)\n/));
  const asClient = { ca: readText(`${folder}/ca.pem`), servername: 'troupe.troupe.svc', agent: false };
  for (const { httpGet } of [container.startupProbe, container.livenessProbe, container.readinessProbe]) {
    assert.equal(httpGet.scheme, 'HTTPS');
    await eventually(async () => (await once(https.get(url + httpGet.path, asClient), 'response'))[0].resume().statusCode === 200);
  }
  const inPod = { ...env, TROUPE_NODE: env.TROUPE_NODE.replace('8080', new URL(url).port) };
  assert.match(execFileSync(program, ['cluster', 'status'], { env: inPod, encoding: 'utf8' }), /troupe-0/);
});
