// Servers on loopback, and the program of caller.cpp.
import { once } from 'node:events';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { readText, run, startProcess, temporaryFolder } from '../../integration/operations/running_node.mjs';

/** It is its own CA, and is alone in its folder. */
export function newCertificate(name) {
  const folder = temporaryFolder();
  const [keyFile, file] = [path.join(temporaryFolder(), 'key'), path.join(folder, 'ca-certificates.crt')];
  run('openssl', ['req', '-x509', '-newkey', 'ed25519', '-nodes', '-subj', `/CN=${name}`, '-addext', 'subjectAltName=IP:127.0.0.1',
    '-keyout', keyFile, '-out', file]);
  return { folder, file, key: readText(keyFile), cert: readText(file) };
}

/** Adds `url`, and `sockets` with all connections that it has accepted. */
export async function listen(context, scheme, server) {
  const sockets = [];
  server.on('connection', socket => sockets.push(socket.setNoDelay())); // What a test has written must have left.
  await once(server.listen(0, '127.0.0.1'), 'listening');
  context.after(() => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  return Object.assign(server, { sockets, url: `${scheme}://127.0.0.1:${server.address().port}` });
}

/** Returns a function that sends "METHOD PATH [BODY]", and returns the status or the error. */
export function startCaller(context, kind, url, caFile, executable = process.env.TROUPE_CALLER) {
  const child = startProcess(context, executable, [kind, url, caFile]);
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  return async (request, count = 1) => {
    child.stdin.write(`${count} ${request}\n`);
    const { value, done } = await lines.next();
    if (done) throw new Error(`the caller has ended: ${child.output}`);
    return value.trim();
  };
}
