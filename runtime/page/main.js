// Connects the views with the address, the clock and what the user does.
import { useToken } from './api.js';
import { discover } from './discover.js';
import { byId } from './dom.js';
import { refreshStatus } from './status.js';

function followAddress() {
  const token = new URLSearchParams(location.hash.slice(1)).get('token');
  if (token) {
    useToken(token);
    history.replaceState(null, '', '#status'); // Bookmarks and screenshots must not contain the token.
  }
  const view = location.hash === '#discover' ? '#discover' : '#status';
  for (const link of document.querySelectorAll('nav a')) {
    link.setAttribute('aria-current', link.hash === view ? 'page' : 'false');
    document.querySelector(`${link.hash}-view`).hidden = link.hash !== view;
  }
}

async function keepRefreshing() {
  if (byId('live').checked && !document.hidden) await refreshStatus();
  setTimeout(keepRefreshing, 2000);
}

function analyse([file]) {
  if (!file) return;
  location.hash = '#discover';
  discover(file);
}

byId('sign-in').onsubmit = event => {
  event.preventDefault();
  useToken(event.target.token.value);
  event.target.reset();
  refreshStatus();
};
byId('capture').onchange = event => analyse(event.target.files);
// Without this, choosing the same file again would be no change.
byId('capture').onclick = event => { event.target.value = ''; };
window.ondragover = event => event.preventDefault();
window.ondrop = event => {
  event.preventDefault();
  analyse(event.dataTransfer.files);
};
window.onhashchange = followAddress;
followAddress();
keepRefreshing();
