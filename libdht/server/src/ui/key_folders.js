// Folds a list of keys into folders. A folder's name ends with a slash or a colon.
import { keyText } from './bytes.js';
import { compareNames } from './format.js';

const isSeparator = (byte) => byte === 0x2f || byte === 0x3a;

/**
 * Returns the rows {key, text, count} for keys that begin with `prefix`. Several keys of one folder become one row,
 * whose `key` is their common prefix. `count` is their number, and 0 in the row of a single key. A key that equals
 * the prefix comes first, and then the folders.
 */
export function foldKeys(keys, prefix) {
  const folderOf = (key) => key.slice(0, key.findIndex((byte, at) => at >= prefix.length && isSeparator(byte)) + 1);
  const rowOf = (key, count = 0) => ({ key, text: keyText(key), count });
  const folders = Map.groupBy(keys, (key) => keyText(folderOf(key)));
  const rows = Array.from(folders, ([name, all]) =>
    (name !== '' && all.length > 1 ? [rowOf(folderOf(all[0]), all.length)] : all.map((key) => rowOf(key))));
  const rank = ({ key, count }) => (key.length === prefix.length ? 2 : Math.sign(count));
  return rows.flat().sort((a, b) => rank(b) - rank(a) || compareNames(a.text, b.text));
}

/** The prefix of the folder above. */
export const parentOf = (prefix) => prefix.slice(0, prefix.slice(0, -1).findLastIndex(isSeparator) + 1);
