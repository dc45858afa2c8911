// Reads the stored form of a hash, set or sorted set: a mark, items with their lengths, and a checksum. The node
// decodes a sequence, which is a list, stream or queue, so the page needs only its mark.

const KINDS = [
  { mark: '\xffdht-fields/hash', type: 'hash', noun: 'field', columns: ['Field', 'Value'] },
  { mark: '\xffdht-members/set', type: 'set', noun: 'member', columns: ['Member'] },
  { mark: '\xffdht-scores/zset', type: 'sorted set', noun: 'member', columns: ['Member', 'Score'], hasScores: true },
  { mark: '\xffdht-ranked/list', type: 'list', noun: 'element', columns: ['Index', 'Value'], isSequence: true },
  {
    mark: '\xffdht-ids/stream1', type: 'stream', noun: 'entry', plural: 'entries', columns: ['Id', 'Fields'],
    isSequence: true,
  },
  {
    mark: '\xffdht-jobs/queue1', type: 'queue', noun: 'job', columns: ['Id', 'State', 'Attempts', 'Value'],
    isSequence: true,
  },
];
/** The dead letters of a queue have pages of their own. */
export const DEAD_LETTERS = { type: 'dead_letters', columns: ['Receipt', 'Attempts', 'Value'], isSequence: true };
const SCORE_BYTES = 8;
const MARK_BYTES = 16;
const CHECKSUM_BYTES = 4;

/** Returns the items {bytes, size}, and whether they fill `bytes`. The last item may have fewer bytes than its size. */
function splitItems(bytes) {
  const items = [];
  let at = 0;
  while (at < bytes.length) {
    let size = 0;
    let byte = 0x80;
    for (let factor = 1; byte >= 0x80; factor *= 0x80) {
      byte = bytes[at++];
      size += (byte & 0x7f) * factor;
    }
    if (at <= bytes.length) items.push({ bytes: bytes.subarray(at, at + size), size });
    at += size;
  }
  return { items, isWhole: at === bytes.length };
}

/** The kind of collection that a summary names as its type. */
export const kindOfType = (name) => KINDS.find(({ type }) => type === name.replace('_', ' '));

/** The kind of collection whose mark begins `value`, or undefined. */
export const collectionKind = (value) =>
  KINDS.find(({ mark }) => String.fromCharCode(...value.subarray(0, MARK_BYTES)) === mark);

/**
 * Returns {type, noun, columns, rows}, or null for a string. A row has an item for each column. `value` may be the
 * beginning of `size` bytes, and then the last row may be incomplete.
 */
export function parseCollection(value, size) {
  const kind = collectionKind(value);
  if (!kind || kind.isSequence) return null;
  const { items, isWhole } = splitItems(value.subarray(MARK_BYTES, size - CHECKSUM_BYTES));
  const width = kind.columns.length;
  if (value.length === size && (!isWhole || items.length === 0 || items.length % width !== 0)) return null;
  const length = Math.ceil(items.length / width);
  const rows = Array.from({ length }, (_, i) => items.slice(i * width, (i + 1) * width));
  if (kind.hasScores && rows.some(([, score]) => score && score.size !== SCORE_BYTES)) return null;
  return { ...kind, rows };
}

/** The number in the item of a score, or null if the item is incomplete. An item of a page has the number already. */
export function scoreOf({ bytes, score }) {
  if (score !== undefined) return score;
  if (bytes.length < SCORE_BYTES) return null;
  return new DataView(bytes.buffer, bytes.byteOffset, SCORE_BYTES).getFloat64(0, true);
}
