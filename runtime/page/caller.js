// What the token of the user may do. Elements of the class `for-operators` or `for-judges` are shown only to those who may
// use them, and `not-for-operators` and `not-for-judges` to the others. The node checks each order nevertheless.
import { requestJson } from './api.js';
import { byId, update } from './dom.js';

export const mayOrder = () => document.body.classList.contains('may-order');

/** Never fails. While the node does not answer, the role stays as it was. */
export async function refreshCaller() {
  const token = sessionStorage.getItem('token');
  const caller = !token ? { role: 'anybody', projects: [] } : await requestJson('page/caller')
    .catch(error => error.status === 401 ? { role: 'anybody', projects: [] } : undefined);
  if (!caller || token !== sessionStorage.getItem('token')) return;
  const { role, projects } = caller;
  const mayJudge = ['operator', 'admin'].includes(role);
  const mayOrderNow = mayJudge && projects.length === 0;
  const hasChanged = mayOrderNow !== mayOrder();
  document.body.classList.toggle('may-judge', mayJudge);
  document.body.classList.toggle('may-order', mayOrderNow);
  const withoutRole = token ? 'Unknown token' : 'Sign in';
  update(byId('caller'), role === 'anybody' ? withoutRole : `${role}${projects.length > 0 ? ' of some projects' : ''}`);
  if (hasChanged) window.dispatchEvent(new Event('rolechange'));
}
