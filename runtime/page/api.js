// Requests to the node. The token is kept only for as long as this tab exists.
import { byId } from './dom.js';

export function useToken(token) {
  sessionStorage.setItem('token', token.trim());
  byId('sign-in').hidden = true;
}

/** The page is loaded anew, so that nothing stays which the token has shown. */
export function signOut() {
  sessionStorage.removeItem('token');
  location.reload();
}

/** Returns the response if it is a success. Otherwise throws an error with the node's explanation and its `status`. */
export async function request(path, { timeoutMs = 5000, asksForToken = true, headers = {}, ...options } = {}) {
  const token = sessionStorage.getItem('token');
  if (token) headers = { ...headers, Authorization: `Bearer ${token}` };
  const response = await fetch(path, { ...options, headers, signal: AbortSignal.timeout(timeoutMs) })
    .catch(cause => { throw new Error('the node does not answer', { cause }); });
  if (response.ok) return response;
  if (asksForToken && (response.status === 401 || response.status === 403)) byId('sign-in').hidden = false;
  // A proxy in front of the node may answer in another format.
  const isJson = response.headers.get('Content-Type') === 'application/json';
  const reason = isJson && (await response.json()).error?.what;
  // The node advises a header, which is of no use in a browser.
  const advice = asksForToken && response.status === 401 && /Authorization/.test(reason) && 'it needs a token; enter one above';
  throw Object.assign(new Error(advice || reason || `the response has status ${response.status}`), { status: response.status });
}

export const requestJson = async (path, options) => (await request(path, options)).json()
  .catch(cause => { throw new Error('the response is cut off or is no JSON', { cause }); });

/** Returns null if the token lacks that role, so that the view can remove what an earlier token has shown. */
export const requestForOperators = path => requestJson(path, { timeoutMs: 15000 })
  .catch(error => { if (error.status === 401 || error.status === 403) return null; throw error; });

/** Asks the user for a reason and sends the order with it. Its failure goes to the element `notice`. */
export async function sendOrder(question, path, parameters, notice) {
  const reason = prompt(`${question} Your reason, for the history:`);
  if (reason === null) return;
  notice.textContent = await request(`${path}?${new URLSearchParams([...parameters, ['reason', reason]])}`, { method: 'POST', timeoutMs: 30000 })
    .then(() => '', error => `The order ${error.status ? 'failed' : 'may not have arrived'}: ${error.message}.`);
}
