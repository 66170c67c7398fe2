// Starts programs for a test, and ends them with it.
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import { registerHooks } from 'node:module';
import os from 'node:os';
import path from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { freePort } from '../../support/free_port.mjs';

export const program = process.env.TROUPE_PROGRAM;
export const source = file => fileURLToPath(new URL(`../../../${file}`, import.meta.url));
export const readText = file => fs.readFileSync(file, 'utf8');
export const capture = fs.readFileSync(source('tests/captures/modbus_poll.pcap'));

// `require.resolve` could do without a hook, but it does not find packages that are only ES modules.
registerHooks({
  resolve: (name, context, next) =>
    next(name, context.parentURL === import.meta.url ? { ...context, parentURL: pathToFileURL(`${process.cwd()}/`).href } : context),
});

/** Imports an npm package from the working directory. */
export const importPackage = name => import(name);

/** Returns the output of a program, and throws if it fails. */
export const run = (command, args, options) => execFileSync(command, args, { encoding: 'utf8', stdio: 'pipe', ...options });

/** Returns the first true result of `condition`. The limit only keeps a failing test from hanging. */
export async function eventually(condition) {
  for (const limit = Date.now() + 180_000; Date.now() < limit; await setTimeout(20)) {
    const result = await condition();
    if (result) return result;
  }
  throw new Error(`this never became true: ${condition}`);
}

process.setMaxListeners(100); // There is one for each folder.
export function temporaryFolder() {
  const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'troupe-'));
  process.on('exit', () => fs.rmSync(folder, { recursive: true }));
  return folder;
}

export function startProcess(context, command, args, options) {
  const child = spawn(command, args, options);
  Object.assign(child, { output: '', ended: once(child, 'exit') });
  for (const stream of [child.stdout, child.stderr]) stream.on('data', text => { child.output += text; });
  context.after(() => child.kill('SIGKILL') && child.ended);
  return child;
}

/** Starts `troupe node` for a new user, with `yaml` as its configuration file. */
export async function startNode(context, yaml = '{}', executable = program) {
  const home = temporaryFolder();
  const [configFile, logFile, tokenFile] = ['troupe.yaml', 'troupe.log', '.local/state/troupe/token'].map(name => path.join(home, name));
  fs.writeFileSync(configFile, yaml);
  const env = { PATH: process.env.PATH, HOME: home };
  const child = startProcess(context, executable, ['node', '--config', configFile, '--set', 'http.port=0', '--set', `log.file=${logFile}`], { env });
  const [, url] = await eventually(() => {
    if (child.exitCode !== null) throw new Error(child.output);
    return child.output.match(/listens on (\S+)\n/);
  });
  const node = {
    child, home, env, url, configFile, logFile, tokenFile,
    port: Number(new URL(url).port),
    token: () => readText(tokenFile).trim(),
    log: () => fs.existsSync(logFile) ? readText(logFile) : '',
    troupe: (...args) => run(executable, args, { env }).trim(),
    async call(target, { token, headers = {}, ...options } = {}) {
      const response = await fetch(url + target, { ...options, headers: token ? { ...headers, Authorization: `Bearer ${token}` } : headers });
      return { status: response.status, headers: response.headers, text: await response.text() };
    },
    discover: (query = '') => node.call(`/v1/discover?deadline_ms=30000${query}`,
      { method: 'POST', body: capture, headers: { 'Content-Type': 'application/vnd.tcpdump.pcap' } }),
    /** Sends SIGHUP, and returns what the log says about it. */
    async reload() {
      const known = node.log().length;
      child.kill('SIGHUP');
      await eventually(() => / (reloaded|reload_failed) /.test(node.log().slice(known)));
      return node.log().slice(known);
    },
  };
  return node;
}

const clusterSecret = path.join(temporaryFolder(), 'cluster-secret'); // Each member has a home of its own.

/** Starts a node with this section `cluster`, on any free port unless that says otherwise. */
export async function startMember(context, name, cluster = {}, more = {}, executable = program) {
  const listen = `127.0.0.1:${await freePort()}`; // Members go on dialling a killed one, and must not reach another test.
  const settings = { node: { name }, cluster: { listen, secret_file: clusterSecret, ...cluster }, ...more };
  const node = await startNode(context, JSON.stringify(settings), executable);
  const view = async () => JSON.parse((await node.call('/v1/cluster')).text);
  return Object.assign(node, {
    view,
    address: (await view()).address,
    /** Waits until the members have these states, for example 'up suspect'. */
    sees: states => eventually(async () => (await view()).members.map(member => member.state).join(' ') === states),
    logs: pattern => eventually(() => pattern.test(node.log())),
    metric: async series => Number((await node.call('/metrics')).text.split(`\n${series} `)[1]?.split('\n')[0]),
    order: (...args) => node.troupe('cluster', ...args, '--node', node.url),
  });
}
