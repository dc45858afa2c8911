// Asks the node for its status every second, and passes the answers to the panels.
import { showActivity } from './activity.js';
import { Refusal, getMetrics, getPartitions, getStatus } from './api.js';
import { keyLink, linkedKey } from './bytes.js';
import { byId, fill } from './dom.js';
import { EntryView } from './entry_view.js';
import { formatClock } from './format.js';
import { hasLeft, healthOf, noticeOf } from './health.js';
import { KeyList } from './key_list.js';
import { memberLabel } from './member_colours.js';
import { entryTotal, showMembers } from './members.js';
import { showPartitionBar, showPartitionCounts } from './partitions.js';
import { repeat } from './repeat.js';
import { askForToken, offerSignOut, token } from './token.js';
import { showTraffic } from './traffic.js';

const polling = new AbortController();
const panels = byId('panels');
let lastAnswer = null;
const shown = {};
let entryView = null;

function closeEntry() {
  entryView?.close();
  entryView = null;
}

const keyList = new KeyList({
  onSelect(db, key) {
    closeEntry();
    entryView = new EntryView(db, key);
    history.replaceState(null, '', keyLink(db, key));
  },
  onDeselect() {
    closeEntry();
    history.replaceState(null, '', location.pathname);
  },
  onOpen: () => byId('entry').scrollIntoView({ block: 'nearest' }),
});

function followLink() {
  if (!panels.isConnected) return;
  const isActivity = location.hash === '#activity';
  showActivity(isActivity);
  panels.classList.toggle('behind', isActivity);
  byId('views').hidden = false;
  byId('to-cluster').setAttribute('aria-current', !isActivity);
  byId('to-activity').setAttribute('aria-current', isActivity);
  const linked = linkedKey(location.hash);
  if (linked) keyList.reveal(linked.db, linked.key);
}

function showHealth({ tone, text, alert = '' }) {
  byId('health').className = tone;
  fill(byId('health'), text);
  byId('alert').className = tone || 'bad';
  fill(byId('alert'), alert);
  document.title = `${text} · dhtd`;
}

/** The list of partitions is long, so it is fetched only if the status shows a change. */
async function updatePartitions(status) {
  const map = JSON.stringify([status.cluster, status.revision, status.partitions]);
  const sizes = byId('by-size').checked ? status.partition_sizes : undefined;
  shown.status = status;
  byId('size-choice').hidden = !status.partition_sizes;
  showPartitionCounts(status, sizes !== undefined);
  if (map !== shown.map) shown.partitions = status.partitions.total > 0 ? (await getPartitions()).partitions : [];
  if (map !== shown.map || JSON.stringify(sizes) !== shown.sizes) showPartitionBar(shown.partitions, sizes);
  Object.assign(shown, { map, sizes: JSON.stringify(sizes) });
}

async function update() {
  const status = await getStatus();
  const previous = shown.status ?? status;
  showTraffic(status, await getMetrics());
  showMembers(status, status.revision !== previous.revision);
  if (status.cluster !== previous.cluster || status.ready !== previous.ready) entryView?.readAgain();
  await updatePartitions(status);
  showHealth(healthOf(status));
  fill(byId('notice'), noticeOf(status));
  fill(byId('node'), 'This node: ', memberLabel(status.name));
  // A node that has left describes a cluster of one, which serves nothing.
  panels.hidden = hasLeft(status);
  if (lastAnswer === null) followLink();
  if (panels.checkVisibility()) keyList.refresh(entryTotal(status), status.ready && status.partitions.unserved === 0);
  lastAnswer = new Date();
  panels.classList.remove('stale');
}

/** Removes all data. Also ends all requests, because the node logs each refusal. */
function showDenial(refusal) {
  polling.abort();
  keyList.stop();
  closeEntry();
  panels.remove();
  showActivity(false);
  byId('top-tables').remove();
  byId('views').hidden = true;
  if (lastAnswer) history.replaceState(null, '', location.pathname);
  fill(byId('node'));
  fill(byId('notice'));
  if (refusal.status === 403) return showHealth({ tone: 'bad', text: 'Not allowed', alert: refusal.message });
  const alert = token ? 'Unknown token: it is mistyped, or was revoked. Enter a valid token.' : '';
  showHealth({ tone: '', text: 'Signed out', alert });
  askForToken();
}

function showFailure(error) {
  if (error.status === 401 || error.status === 403) return showDenial(error);
  console.warn(error);
  const cause = error instanceof Refusal ? error.message : `No answer from ${location.host}.`;
  const age = lastAnswer ? ` The figures are from ${formatClock(lastAnswer)}.` : '';
  showHealth({ tone: 'bad', text: 'No answer', alert: `${cause}${age} This page keeps trying.` });
  panels.classList.add('stale');
}

offerSignOut();
addEventListener('hashchange', followLink);
byId('by-size').addEventListener('change', () => updatePartitions(shown.status).catch(showFailure));
repeat(polling.signal, () => update().catch(showFailure));
