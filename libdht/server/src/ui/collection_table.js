// Shows a collection as a table.
import { valueText } from './bytes.js';
import { scoreOf } from './collections.js';
import { element } from './dom.js';
import { UNKNOWN, formatBytes } from './format.js';

/**
 * @typedef {{bytes: Uint8Array, size: number}} Item
 * @typedef {Item | Item[][]} Cell  The fields of a stream's entry are pairs of a name and a value.
 * @typedef {{columns: string[], rows: Cell[][], hasScores?: boolean, isSequence?: boolean}} Collection
 * @typedef {{rows: number, itemBytes: number}} Limits
 */

/** @type {Limits} A long item must not push the other rows out of sight, and many rows make the page slow. */
export const PREVIEW = { rows: 500, itemBytes: 1024 };
/** @type {Limits} */
export const UNLIMITED = { rows: Infinity, itemBytes: Infinity };
/** What remains of an item that exceeds its limit. */
const EXCERPT_BYTES = 80;

/** @type {(collection: Collection) => boolean} */
export const exceedsPreview = ({ rows }) =>
  rows.length > PREVIEW.rows || rows.flat(Infinity).some(({ size }) => size > PREVIEW.itemBytes);

/** @type {(item: Item, mostBytes: number) => (string | Element)[]} */
function itemContent({ bytes, size }, mostBytes) {
  const shown = size > mostBytes ? bytes.subarray(0, EXCERPT_BYTES) : bytes;
  const isCut = shown.length < size;
  const { text, isBinary } = valueText(shown, isCut);
  const remark = [isCut && `… ${formatBytes(size)}`, isBinary && '(hexadecimal)'].filter(Boolean).join(' ');
  return remark ? [text, element('span', { class: 'note' }, ` ${remark}`)] : [text];
}

/** @type {(item: Item) => string} */
const scoreText = (item) => String(scoreOf(item) ?? UNKNOWN).replace('Infinity', 'inf');

/** @type {(collection: Collection, limits: Limits) => Element} */
export function collectionTable({ columns, rows, hasScores, isSequence }, limits) {
  const fieldLine = ([name, value]) => element('div', {}, ...content(name), '=', ...content(value));
  const content = (cell) => (Array.isArray(cell) ? cell.map(fieldLine) : itemContent(cell, limits.itemBytes));
  const valueCell = (item) => element('td', {}, ...(hasScores ? [scoreText(item)] : content(item)));
  const body = element('tbody', {});
  for (const [name, ...values] of rows.slice(0, limits.rows)) {
    body.append(element('tr', {}, element('th', { scope: 'row' }, ...content(name)), ...values.map(valueCell)));
  }
  const titles = element('tr', {}, ...columns.map((title) => element('th', {}, title)));
  return element('table', isSequence ? { class: 'sequence' } : {}, element('thead', {}, titles), body);
}
