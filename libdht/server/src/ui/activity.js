// The view of who makes the load. It asks only while it is open, because each request asks all members.
import { explain, getTop } from './api.js';
import { bytesField, keyLink, keyText } from './bytes.js';
import { byId, element, fill } from './dom.js';
import { UNKNOWN, counted, formatBytes, formatRate } from './format.js';
import { repeat } from './repeat.js';

const NEEDS_OBSERVE = 'This view needs a token with the role observe or operate, because keys can be secrets.';

let running = null;

const asText = (text) => keyText(new TextEncoder().encode(text));
const percent = (part, all) => `${all > 0 ? Math.round((100 * part) / all) : 0} %`;
const numberCell = (text) => element('td', { class: 'number' }, text);

function keyCell(row, field) {
  const key = bytesField(row, field);
  const text = keyText(key) + (row.truncated ? '…' : '');
  const name = field === 'key' && !row.truncated ? element('a', { href: keyLink(row.db, key) }, text) : text;
  const database = row.db ? [element('span', { class: 'note' }, ` db ${row.db}`)] : [];
  return element('th', { scope: 'row', class: 'key' }, name, ...database);
}

const clientText = ({ address, name }) => (address ? `${address} ${asText(name)}`.trim() : '(others)');

function heatCells(row, field, all) {
  const [sender] = row.senders;
  return [
    keyCell(row, field),
    element('td', { class: 'optional note' }, (sender.token ? `${asText(sender.token)} at ` : '') + clientText(sender)),
    numberCell(`${formatRate(row.operations_per_s)}/s`),
    numberCell(percent(row.operations_per_s, all)),
    numberCell(percent(row.writes_per_s, row.operations_per_s)),
  ];
}

function usageCells(row, name) {
  return [
    element('th', { scope: 'row' }, name),
    numberCell(`${formatRate(row.requests_per_s)}/s`),
    numberCell(`${formatBytes(row.bytes_per_s)}/s`),
    numberCell(`${(row.cpu_ms_per_s / 10).toFixed(1)} %`),
  ];
}

function show(report) {
  const showRows = (list, cellsOf) =>
    fill(byId(`top-${list}`), ...report[list].map((row) => element('tr', {}, ...cellsOf(row))));
  showRows('keys', (row) => heatCells(row, 'key', report.operations_per_s));
  showRows('prefixes', (row) => heatCells(row, 'prefix', report.operations_per_s));
  showRows('values', (row) => [keyCell(row, 'key'), numberCell(formatBytes(row.bytes))]);
  showRows('tokens', (row) => usageCells(row, asText(row.token) || UNKNOWN));
  showRows('clients', (row) => usageCells(row, clientText(row) + (row.token ? ` · ${asText(row.token)}` : '')));
  const missing = report.members.filter((member) => member.error);
  const members = counted(report.members.length - missing.length, 'member');
  fill(
    byId('top-summary'),
    `${formatRate(report.operations_per_s)} operations a second on ${members}, in the last 5 seconds.`,
    ...missing.map(({ name, error }) => ` Without "${name}", which ${error}.`),
  );
  byId('top-tables').hidden = false;
}

async function update(controller) {
  try {
    show(await getTop(byId('top-order').value, controller.signal));
  } catch (error) {
    if (controller.signal.aborted) return;
    // The node logs each refusal.
    if (error.status === 401 || error.status === 403) controller.abort();
    byId('top-tables').hidden = true;
    fill(byId('top-summary'), error.code === 'forbidden' ? NEEDS_OBSERVE : explain(error));
  }
}

export function showActivity(isOpen) {
  running?.abort();
  byId('activity').hidden = !isOpen;
  if (!isOpen) return;
  const controller = (running = new AbortController());
  repeat(controller.signal, () => update(controller));
}
