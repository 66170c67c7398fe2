// The address says what the page shows: #VIEW, or #VIEW?NAME=VALUE&... So each view can be bookmarked and sent.
import { byId, element, update, withCode } from './dom.js';

export const currentView = () => location.hash.slice(1).split('?')[0];
export const viewParameters = () => Object.fromEntries(new URLSearchParams(location.hash.slice(currentView().length + 1)));
export const hasView = view => byId(`${view}-view`) !== null;

/** Leaves out what is empty. */
export const queryOf = parameters => String(new URLSearchParams(Object.entries(parameters).filter(([, value]) => value)));
export const addressOf = (view, parameters = {}) => [`#${view}`, queryOf(parameters)].filter(Boolean).join('?');

/** Returns false, which `element` leaves out, if the program lacks the module of this view. */
export const linkTo = (view, parameters, text) => hasView(view) && element('a', { href: addressOf(view, parameters) }, text);

/** The parts of a text, in which each "trace ID" is a link, and commands are code. */
export const withTraceLinks = text => text.split(/(trace [0-9a-f]{32})\b/)
  .flatMap((part, index) => index % 2 === 1 && linkTo('traces', { id: part.slice(-32) }, part) || withCode(part));

/** Metrics call a service "services/pricing", and all views call it "pricing". */
export const serviceOfAlert = ({ labels }) => labels.service?.replace(/^services\//, '');

/**
 * Calls `refresh` with the parameters of the address while the view is shown: at once, after a token was entered, and
 * periodically. The calls follow each other, so a slow response never replaces a newer one. If one throws, the element
 * `VIEW-problem` gets the reason and the view turns grey. Returns a function that asks for one more call.
 */
export function followView(view, periodMs, refresh) {
  let latest = Promise.resolve();
  const refreshIfShown = async () => {
    if (currentView() !== view || document.hidden) return;
    const { problem, isStale } = await refresh(viewParameters())
      .then(text => ({ problem: text, isStale: false }), error => ({ problem: `This view is not up to date: ${error.message}.`, isStale: true }));
    update(byId(`${view}-problem`), ...withCode(problem || ''));
    byId(`${view}-view`).classList.toggle('stale', isStale);
  };
  // While the node is slow, many clicks must not become a queue of requests.
  let isWaiting = false;
  const again = () => {
    if (isWaiting) return latest;
    isWaiting = true;
    return (latest = latest.then(() => {
      isWaiting = false;
      return refreshIfShown();
    }));
  };
  const keepRefreshing = async () => {
    if (byId('live').checked) await again();
    setTimeout(keepRefreshing, periodMs);
  };
  for (const event of ['hashchange', 'rolechange', 'visibilitychange']) window.addEventListener(event, again);
  byId('sign-in').addEventListener('submit', again);
  keepRefreshing();
  return again;
}
