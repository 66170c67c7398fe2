// Connects the views with the address, the clock and what the user does.
import { useToken } from './api.js';
import { byId } from './dom.js';
import { currentView } from './page_address.js';
import { refreshStatus } from './status.js';

function followAddress() {
  const token = new URLSearchParams(location.hash.slice(1)).get('token');
  if (token) {
    useToken(token);
    history.replaceState(null, '', '#status'); // Bookmarks and screenshots must not contain the token.
  }
  const links = [...document.querySelectorAll('header nav a')];
  const view = links.find(link => link.hash === `#${currentView()}`)?.hash ?? '#status';
  for (const link of links) {
    link.setAttribute('aria-current', link.hash === view ? 'page' : 'false');
    byId(`${link.hash.slice(1)}-view`).hidden = link.hash !== view;
  }
}

async function keepRefreshing() {
  if (byId('live').checked && !document.hidden) await refreshStatus();
  setTimeout(keepRefreshing, 2000);
}

byId('sign-in').onsubmit = event => {
  event.preventDefault();
  useToken(event.target.token.value);
  event.target.reset();
  refreshStatus();
};
// What an incident needs comes first, whatever the order of the modules.
const tabs = document.querySelector('header nav');
tabs.prepend(...['status', 'past', 'alerts', 'traces', 'rollouts'].flatMap(view => tabs.querySelector(`[href="#${view}"]`) ?? []));
window.onhashchange = followAddress;
followAddress();
keepRefreshing();
