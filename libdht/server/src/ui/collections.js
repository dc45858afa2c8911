// Reads the stored form of a hash, set or sorted set: a mark, items with their lengths, and a checksum.
import { keyText } from './bytes.js';
import { element } from './dom.js';

const KINDS = [
  { mark: '\xffdht-fields/hash', type: 'hash', noun: 'field', columns: ['Field', 'Value'] },
  { mark: '\xffdht-members/set', type: 'set', noun: 'member', columns: ['Member'] },
  { mark: '\xffdht-scores/zset', type: 'sorted set', noun: 'member', columns: ['Member', 'Score'], hasScores: true },
];
const SCORE_BYTES = 8;
const MARK_BYTES = 16;
const CHECKSUM_BYTES = 4;

/** Returns the complete items, and whether they fill `bytes`. */
function splitItems(bytes) {
  const items = [];
  for (let at = 0; at < bytes.length;) {
    let size = 0;
    let byte = 0x80;
    for (let factor = 1; byte >= 0x80; factor *= 0x80) {
      byte = bytes[at++];
      size += (byte & 0x7f) * factor;
    }
    if (!(at + size <= bytes.length)) return { items, isWhole: false };
    items.push(bytes.subarray(at, at += size));
  }
  return { items, isWhole: true };
}

/** Returns {type, noun, columns, rows}, or null for a string. `value` may be the beginning of `size` bytes. */
export function parseCollection(value, size) {
  const kind = KINDS.find(({ mark }) => String.fromCharCode(...value.subarray(0, MARK_BYTES)) === mark);
  if (!kind) return null;
  const { items, isWhole } = splitItems(value.subarray(MARK_BYTES, size - CHECKSUM_BYTES));
  const width = kind.columns.length;
  if (value.length === size && (!isWhole || items.length === 0 || items.length % width !== 0)) return null;
  const rows = Array.from({ length: Math.floor(items.length / width) }, (_, i) => items.slice(i * width, (i + 1) * width));
  if (kind.hasScores && rows.some(([, score]) => score.length !== SCORE_BYTES)) return null;
  return { ...kind, rows };
}

function scoreText(bytes) {
  const score = new DataView(bytes.buffer, bytes.byteOffset, SCORE_BYTES).getFloat64(0, true);
  return String(score).replace('Infinity', 'inf');
}

export function collectionTable({ columns, rows, hasScores }) {
  const row = ([name, ...rest]) => element(
    'tr',
    {},
    element('th', { scope: 'row' }, keyText(name)),
    ...rest.map((value) => element('td', {}, hasScores ? scoreText(value) : keyText(value))),
  );
  const titles = element('tr', {}, ...columns.map((title) => element('th', {}, title)));
  return element('table', {}, element('thead', {}, titles), element('tbody', {}, ...rows.map(row)));
}
