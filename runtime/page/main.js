// Connects the views with the address, the clock and what the user does.
import { signOut, useToken } from './api.js';
import { refreshCaller } from './caller.js';
import { byId } from './dom.js';
import { currentView } from './page_address.js';
import { refreshStatus } from './status.js';

function followAddress() {
  const token = new URLSearchParams(location.hash.slice(1)).get('token');
  if (token) {
    useToken(token);
    history.replaceState(null, '', '#status'); // Bookmarks and screenshots must not contain the token.
    refreshCaller();
  }
  const links = [...document.querySelectorAll('header nav a')];
  const view = links.find(link => link.hash === `#${currentView()}`)?.hash ?? '#status';
  for (const link of links) {
    link.setAttribute('aria-current', link.hash === view ? 'page' : 'false');
    byId(`${link.hash.slice(1)}-view`).hidden = link.hash !== view;
  }
}

// The title of a tab in the background shows the state too, so it must not stand still.
const hiddenPeriodMs = 15000;
let refreshTime = -Infinity;

async function keepRefreshing() {
  if (byId('live').checked && (!document.hidden || performance.now() - refreshTime >= hiddenPeriodMs)) {
    refreshTime = performance.now();
    await Promise.all([refreshStatus(), refreshCaller()]);
  }
  setTimeout(keepRefreshing, 2000);
}

byId('live').onchange = () => {
  byId('paused').hidden = byId('live').checked;
  if (!byId('live').checked) document.title = 'Troupe: paused';
};
byId('caller').onclick = () => {
  byId('sign-in').hidden = !byId('sign-in').hidden;
  byId('sign-in').token.focus();
};
byId('sign-out').onclick = signOut;
byId('sign-in').onsubmit = event => {
  event.preventDefault();
  useToken(event.target.token.value);
  event.target.reset();
  refreshCaller();
  refreshStatus();
};
// What an incident needs comes first, whatever the order of the modules.
const tabs = document.querySelector('header nav');
tabs.prepend(...['status', 'past', 'alerts', 'traces', 'log', 'workers', 'actors', 'rollouts'].flatMap(view => tabs.querySelector(`[href="#${view}"]`) ?? []));
window.onhashchange = followAddress;
followAddress();
keepRefreshing();
