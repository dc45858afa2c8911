// EntryView: follows the entry of one key, and the members that have it.
import { ABSENT, MOST_STRING_BYTES, explain, getQueueCounts, locateKey, readEntry } from './api.js';
import { keyLink, keyText, valueText } from './bytes.js';
import { PREVIEW, UNLIMITED, collectionTable, exceedsPreview } from './collection_table.js';
import { DEAD_LETTERS, kindOfType, parseCollection } from './collections.js';
import { byId, element, fill } from './dom.js';
import { ElementPages } from './element_pages.js';
import { UNKNOWN, counted, formatBytes, formatCount, formatTimeLeft } from './format.js';
import { formatJson } from './json_text.js';
import { memberLabel } from './member_colours.js';
import { repeat } from './repeat.js';

const showFact = (name, ...content) => fill(byId(`entry-${name}`), ...content);
const clearFacts = (...names) => names.forEach((name) => showFact(name, UNKNOWN));
const memberLabels = (names) => (names.length > 0 ? names.map(memberLabel) : ['none']);
const describeCut = (shown, size) => shown.length < size && `Only the first ${formatBytes(shown.length)} are shown.`;
const showNotices = (...notices) => showFact('notice', notices.filter(Boolean).join(' '));

/** Shows one of the boxes "value" and "elements", or neither. */
function showBox(name, hasPages = false) {
  for (const box of ['value', 'elements']) byId(`entry-${box}`).hidden = box !== name;
  if (name !== 'elements') byId('entry-all').hidden = true;
  byId('entry-pages').hidden = !hasPages;
}

/** `counts` is null for any entry that is no queue. */
function showQueueCounts(counts) {
  byId('entry-dead').hidden = counts === null;
  if (counts === null) return showFact('queue');
  const figure = (name, text = formatCount(counts[name])) => element('li', {}, `${name} `, element('b', {}, text));
  const jobs = ['ready', 'delayed', 'leased', 'dead'].map((name) => figure(name));
  const oldest = counts.ready > 0 ? formatTimeLeft(counts.oldest) : UNKNOWN;
  showFact('queue', ...jobs, figure('oldest', oldest), figure('waiting'));
}

export class EntryView {
  #db;
  #key;
  #pages;
  #entry = null;
  #hasExisted = false;
  #showsAll = false;
  #showsDeadLetters = false;
  #running = new AbortController();
  #reading = null;

  constructor(db, key) {
    this.#db = db;
    this.#key = key;
    this.#pages = new ElementPages(db, key);
    const link = element('a', { href: keyLink(db, key), title: 'Link to this key' }, keyText(key));
    showFact('key', link, ...(db ? [element('span', { class: 'note' }, ` db ${db}`)] : []));
    byId('entry-facts').hidden = false;
    clearFacts('partition', 'primary', 'backups');
    this.#showNoEntry('');
    const { signal } = this.#running;
    byId('entry-all').addEventListener('click', () => this.#toggleAll(), { signal });
    byId('entry-dead').addEventListener('click', () => this.#toggleDeadLetters(), { signal });
    byId('entry-previous').addEventListener('click', () => this.#turnPage(-1), { signal });
    byId('entry-next').addEventListener('click', () => this.#turnPage(1), { signal });
    repeat(signal, () => this.#read());
    repeat(signal, () => this.#locate(signal));
    repeat(signal, () => this.#showTimeLeft());
  }

  /** Ends all requests, and empties the panel. */
  close() {
    this.#running.abort();
    showFact('key');
    byId('entry-facts').hidden = true;
    this.#showNoEntry('Select a key to watch its entry.');
  }

  /** Ends the wait for a change. A wait can outlast the node's lease or membership, and then confirms an old value. */
  readAgain() {
    this.#reading?.abort();
    this.#entry = null;
    this.#hasExisted = false;
  }

  async #read() {
    this.#reading = new AbortController();
    const signal = AbortSignal.any([this.#running.signal, this.#reading.signal]);
    // A queue's counts change with the time, and a waiting read would count as a waiting worker.
    const known = this.#entry?.summary?.type === 'queue' ? null : this.#entry;
    try {
      this.#entry = await readEntry(this.#db, this.#key, known, signal);
      signal.throwIfAborted();
    } catch (error) {
      this.#entry = null;
      if (!signal.aborted) this.#showNoEntry(explain(error));
      return;
    }
    if (this.#entry !== ABSENT) {
      this.#hasExisted = true;
      await this.#showEntry(this.#entry);
    } else if (this.#hasExisted) {
      this.#showNoEntry('No entry any more: it was deleted or evicted, or has expired.');
    } else {
      this.#showNoEntry('No entry has this key.');
    }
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
    showNotices(reason);
    clearFacts('version', 'ttl', 'size');
    showQueueCounts(null);
    showBox(null);
  }

  async #showEntry(entry) {
    const { version, size, value, summary } = entry;
    showFact('version', version);
    this.#showTimeLeft();
    if (summary?.type !== 'queue') showQueueCounts(null);
    if (summary) return this.#showPage(entry);
    const collection = parseCollection(value, size);
    if (collection) this.#showCollection(collection, value, size);
    else this.#showString(value.subarray(0, MOST_STRING_BYTES), size);
  }

  #showString(value, size) {
    const isCut = value.length < size;
    const { text, isBinary } = valueText(value, isCut);
    const json = isCut ? null : formatJson(text);
    showNotices(isBinary && 'Binary value, shown in hexadecimal.', describeCut(value, size));
    showFact('size', formatBytes(size) + (json ? ', JSON' : ''));
    showFact('value', json ?? text);
    showBox('value');
  }

  #showCollection(collection, value, size) {
    const { type, noun, rows } = collection;
    const limits = this.#showsAll ? UNLIMITED : PREVIEW;
    const count = `${value.length < size ? 'at least ' : ''}${counted(rows.length, noun)}`;
    const omission = rows.length > limits.rows && `Only the first ${counted(limits.rows, noun)} are shown.`;
    showNotices(omission || describeCut(value, size));
    showFact('size', `${formatBytes(size)}, ${type} of ${count}`);
    this.#showTable(collection, false);
  }

  async #showPage(entry) {
    const { type, elements, bytes } = entry.summary;
    const kind = kindOfType(type);
    const { signal } = this.#running;
    const showsDeadLetters = this.#showsDeadLetters;
    const isCurrent = () => !signal.aborted && entry === this.#entry && showsDeadLetters === this.#showsDeadLetters;
    const isDeadLetters = type === 'queue' && showsDeadLetters;
    showFact('size', `${formatBytes(bytes)}, ${kind.type} of ${counted(elements, kind.noun, kind.plural)}`);
    try {
      const [rows, counts] = await Promise.all([
        this.#pages.read(isDeadLetters ? DEAD_LETTERS.type : type, signal),
        type === 'queue' ? getQueueCounts(this.#db, this.#key, signal) : null,
      ]);
      if (rows === null || !isCurrent()) return;
      showNotices();
      showQueueCounts(counts);
      showFact('dead', isDeadLetters ? 'All jobs' : 'Dead letters');
      showFact('page', `Page ${this.#pages.number}`);
      // A disabled button would lose the focus.
      byId('entry-previous').setAttribute('aria-disabled', this.#pages.number === 1);
      byId('entry-next').setAttribute('aria-disabled', !this.#pages.hasNext);
      const hasPages = !kind.isSequence || this.#pages.number > 1 || this.#pages.hasNext;
      this.#showTable({ ...(isDeadLetters ? DEAD_LETTERS : kind), rows }, hasPages);
    } catch (error) {
      if (!isCurrent()) return;
      showNotices(explain(error));
      showBox(null);
      this.readAgain();
    }
  }

  #showTable(collection, hasPages) {
    showFact('elements', collectionTable(collection, this.#showsAll ? UNLIMITED : PREVIEW));
    showFact('all', this.#showsAll ? 'Show less' : 'Show all');
    byId('entry-all').hidden = !exceedsPreview(collection);
    showBox('elements', hasPages);
  }

  async #turnPage(step) {
    if (!this.#entry?.summary) return;
    this.#pages.turn(step);
    await this.#showPage(this.#entry);
    byId('entry-elements').scrollTop = 0;
  }

  #toggleDeadLetters() {
    this.#showsDeadLetters = !this.#showsDeadLetters;
    if (this.#entry?.summary) this.#showPage(this.#entry);
  }

  #toggleAll() {
    this.#showsAll = !this.#showsAll;
    if (this.#entry !== null) this.#showEntry(this.#entry);
  }

  #showTimeLeft() {
    if (this.#entry === null || this.#entry === ABSENT) return;
    const { end } = this.#entry;
    showFact('ttl', end === null ? 'no end' : formatTimeLeft((end - Date.now()) / 1000));
  }
}
