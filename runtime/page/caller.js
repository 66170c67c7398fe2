// What the token of the user may do. Elements of the class `for-operators` or `for-judges` are shown only to those who may
// use them, and `not-for-operators` and `not-for-judges` to the others. The node checks each order nevertheless.
import { requestJson } from './api.js';
import { byId, update } from './dom.js';

export const mayOrder = () => document.body.classList.contains('may-order');

let shownCaller = { role: 'anybody', projects: [] };

/** Whether the views may show something that the new caller has no right to. */
function losesRights(before, after) {
  const roles = ['anybody', 'viewer', 'operator', 'admin'];
  const isNarrower = after.projects.length > 0 && (before.projects.length === 0 || before.projects.some(name => !after.projects.includes(name)));
  return before.role !== 'anybody' && (roles.indexOf(after.role) < roles.indexOf(before.role) || isNarrower);
}

/** Never fails. While the node does not answer, the role stays as it was. */
export async function refreshCaller() {
  const token = sessionStorage.getItem('token');
  const caller = !token ? { role: 'anybody', projects: [] } : await requestJson('page/caller')
    .catch(error => error.status === 401 ? { role: 'anybody', projects: [] } : undefined);
  if (!caller || token !== sessionStorage.getItem('token')) return;
  if (losesRights(shownCaller, caller)) return location.reload();
  shownCaller = caller;
  byId('sign-out').hidden = !token;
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
