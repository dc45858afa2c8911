// EntryView: follows the entry of one key, and the members that have it.
import { ABSENT, explain, locateKey, readEntry } from './api.js';
import { keyLink, keyText, valueText } from './bytes.js';
import { collectionTable, parseCollection } from './collections.js';
import { byId, element, fill } from './dom.js';
import { UNKNOWN, counted, formatBytes, formatTimeLeft } from './format.js';
import { formatJson } from './json_text.js';
import { memberLabel } from './member_colours.js';
import { repeat } from './repeat.js';

const showFact = (name, ...content) => fill(byId(`entry-${name}`), ...content);
const clearFacts = (...names) => names.forEach((name) => showFact(name, UNKNOWN));
const memberLabels = (names) => (names.length > 0 ? names.map(memberLabel) : ['none']);

export class EntryView {
  #db;
  #key;
  #entry = null;
  #running = new AbortController();

  constructor(db, key) {
    this.#db = db;
    this.#key = key;
    fill(byId('entry-key'), element('a', { href: keyLink(db, key), title: 'Link to this key' }, keyText(key)));
    byId('entry-facts').hidden = false;
    clearFacts('partition', 'primary', 'backups');
    this.#showNoEntry('');
    const { signal } = this.#running;
    repeat(signal, () => this.#read(signal));
    repeat(signal, () => this.#locate(signal));
    repeat(signal, () => this.#showTimeLeft());
  }

  stop() {
    this.#running.abort();
  }

  async #read(signal) {
    try {
      this.#entry = await readEntry(this.#db, this.#key, this.#entry, signal);
      signal.throwIfAborted();
    } catch (error) {
      this.#entry = null;
      if (!signal.aborted) this.#showNoEntry(explain(error));
      return;
    }
    if (this.#entry === ABSENT) this.#showNoEntry('No entry: it was deleted, or its time is over.');
    else this.#showEntry(this.#entry);
  }

  async #locate(signal) {
    try {
      const { partition, primary, backups } = await locateKey(this.#db, this.#key, signal);
      showFact('partition', partition);
      showFact('primary', memberLabel(primary));
      showFact('backups', ...memberLabels(backups));
    } catch {
      if (!signal.aborted) clearFacts('primary', 'backups');
    }
  }

  #showNoEntry(reason) {
    fill(byId('entry-notice'), reason);
    clearFacts('version', 'ttl', 'size');
    byId('entry-value').hidden = true;
    byId('entry-elements').hidden = true;
  }

  #showEntry({ version, size, value }) {
    const isCut = value.length < size;
    const collection = parseCollection(value, size);
    const { text, isBinary } = collection ? { text: '' } : valueText(value, isCut);
    const json = isCut || collection ? null : formatJson(text);
    const notices = [];
    if (isBinary) notices.push('Binary value, shown in hexadecimal.');
    if (isCut) notices.push(`Only the first ${formatBytes(value.length)} are shown.`);
    fill(byId('entry-notice'), notices.join(' '));
    showFact('version', version);
    const count = collection && !isCut ? ` of ${counted(collection.rows.length, collection.noun)}` : '';
    showFact('size', formatBytes(size) + (json ? ', JSON' : '') + (collection ? `, ${collection.type}${count}` : ''));
    this.#showTimeLeft();
    fill(byId('entry-value'), json ?? text);
    fill(byId('entry-elements'), collection ? collectionTable(collection) : '');
    byId('entry-value').hidden = Boolean(collection);
    byId('entry-elements').hidden = !collection;
  }

  #showTimeLeft() {
    if (this.#entry === null || this.#entry === ABSENT) return;
    const { end } = this.#entry;
    showFact('ttl', end === null ? 'no end' : formatTimeLeft((end - Date.now()) / 1000));
  }
}
