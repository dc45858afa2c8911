// KeyList: the keys with a prefix, folded into folders. The visitor selects one by pointer or keyboard.
import { ABSENT, explain, listKeys, readEntry } from './api.js';
import { keyBytes, keyText } from './bytes.js';
import { byId, element, fill } from './dom.js';
import { counted, formatClock } from './format.js';
import { foldKeys, parentOf } from './key_folders.js';

// A listing may read the whole table. So the page repeats a listing by itself only if the table is small.
const MOST_ENTRIES_TO_RELIST = 1000;
const RELIST_MS = 3000;
const MOST_SHOWN_CHARACTERS = 200;
const FIRST_CURSOR = '0';
const DATABASES = 16;

export class KeyList {
  #box = byId('key-list');
  #listener;
  #db = 0;
  #prefix = keyBytes('');
  #keys = [];
  #prefixIsKey = false; // A sample of the keys may lack this key.
  #rows = []; // see foldKeys
  #selected = null; // a row
  #next = null;
  #listing = null; // the AbortController of the listing under way
  #relistAtMs = 0;
  #dueCursor = FIRST_CURSOR; // of the listing that is still missing, or null
  #hasSeenOutage = false;

  /** `listener` has onSelect(db, key), onDeselect(), and onOpen(), which asks to bring the entry into view. */
  constructor(listener) {
    this.#listener = listener;
    byId('key-form').addEventListener('submit', (event) => {
      event.preventDefault();
      this.#open(keyBytes(byId('prefix').value));
      this.#openPrefixAsKey();
    });
    const numbers = Array.from({ length: DATABASES }, (_, number) => number);
    fill(byId('database'), ...numbers.map((number) => element('option', { value: number }, `db ${number}`)));
    byId('database').addEventListener('change', () => {
      this.#db = Number(byId('database').value);
      this.#selected = null;
      this.#listener.onDeselect();
      this.#open(keyBytes(byId('prefix').value));
    });
    byId('parent-folder').addEventListener('click', () => this.#open(parentOf(this.#prefix)));
    byId('prefix').addEventListener('keydown', (event) => {
      if (event.key !== 'ArrowDown' || this.#rows.length === 0) return;
      this.#box.focus();
      this.#moveSelection(event);
    });
    byId('more-keys').addEventListener('click', () => this.#list(this.#next));
    this.#box.addEventListener('click', (event) => {
      const index = [...this.#box.children].indexOf(event.target);
      if (this.#rows[index]) this.#openRow(index);
    });
    this.#box.addEventListener('keydown', (event) => {
      const row = this.#rows[this.#selectedIndex()];
      const opens = event.key === 'Enter' || (event.key === 'ArrowRight' && row?.count);
      if (row && opens) this.#openRow(this.#selectedIndex());
      else if (event.key === 'ArrowLeft' && this.#prefix.length > 0) this.#open(parentOf(this.#prefix));
      else this.#moveSelection(event);
    });
    document.addEventListener('keydown', (event) => {
      if (event.key !== '/' || event.target === byId('prefix') || !this.#box.checkVisibility()) return;
      event.preventDefault();
      byId('prefix').focus();
      byId('prefix').select();
    });
  }

  /** Lists the keys if that is due. `entries` is the size of the table, or null. */
  refresh(entries, areAllKeysServed) {
    if (!areAllKeysServed) this.#hasSeenOutage = true;
    if (this.#listing) return;
    if (areAllKeysServed && this.#hasSeenOutage) {
      this.#hasSeenOutage = false;
      if (this.#dueCursor !== null) this.#relistAtMs = 0;
    }
    if (performance.now() < this.#relistAtMs) return;
    if (this.#dueCursor !== null) this.#list(this.#dueCursor);
    else if (entries !== null && entries <= MOST_ENTRIES_TO_RELIST) this.#list(FIRST_CURSOR);
  }

  stop() {
    this.#listing?.abort();
  }

  /** Selects a key, and lists its folder. */
  reveal(db, key) {
    this.#db = db;
    byId('database').value = db;
    this.#selected = { text: keyText(key), count: 0 };
    this.#open(parentOf(key));
    this.#listener.onSelect(db, key);
    this.#listener.onOpen();
  }

  #openRow(index) {
    const { key, count } = this.#rows[index];
    if (count) return this.#open(key);
    this.#select(index);
    this.#listener.onOpen();
  }

  async #openPrefixAsKey() {
    const prefix = this.#prefix;
    const selected = this.#selected;
    if (prefix.length === 0) return;
    // The listing of the same prefix shows any error.
    const entry = await readEntry(this.#db, prefix, null).catch(() => ABSENT);
    if (entry === ABSENT || prefix !== this.#prefix || !this.#box.isConnected) return;
    this.#prefixIsKey = true;
    this.#foldRows();
    if (this.#selected === selected) this.#openRow(0);
  }

  /** A hidden button loses the focus, so the list takes it. */
  #showButton(id, isShown) {
    if (!isShown && document.activeElement === byId(id)) this.#box.focus();
    byId(id).hidden = !isShown;
  }

  #open(prefix) {
    this.#prefix = prefix;
    this.#prefixIsKey = false;
    byId('prefix').value = keyText(prefix);
    this.#showButton('parent-folder', prefix.length > 0);
    this.#show([], null, 'Listing…');
    this.#list(FIRST_CURSOR);
  }

  async #list(cursor) {
    this.stop();
    const { signal } = (this.#listing = new AbortController());
    const startMs = performance.now();
    const kept = cursor === FIRST_CURSOR ? [] : this.#keys;
    let mayRelist = cursor === FIRST_CURSOR; // A new listing would drop the further pages.
    try {
      const { keys, next } = await listKeys(this.#db, this.#prefix, cursor, signal);
      const count = counted(kept.length + keys.length, 'key');
      if (next === null) this.#prefixIsKey = false;
      this.#show([...kept, ...keys], next, `${next ? 'A sample of ' : ''}${count} · listed at ${formatClock()}`);
      this.#dueCursor = null;
    } catch (error) {
      if (signal.aborted) return;
      const message = error.code === 'forbidden' ? 'The token does not allow this prefix.' : explain(error);
      this.#show(kept, kept.length > 0 ? cursor : null, message);
      const isTemporary = !(error.status < 500);
      this.#dueCursor = isTemporary ? cursor : null;
      mayRelist = isTemporary;
    }
    this.#listing = null;
    // Many partitions make even the listing of a small table slow. Listings take at most a tenth of the time.
    this.#relistAtMs = mayRelist ? startMs + Math.max(RELIST_MS, 10 * (performance.now() - startMs)) : Infinity;
  }

  #show(keys, next, message) {
    this.#keys = keys;
    this.#next = next;
    this.#showButton('more-keys', next !== null);
    fill(byId('key-count'), message);
    this.#foldRows();
  }

  #foldRows() {
    const lacksKey = this.#prefixIsKey && !this.#keys.some((key) => key.length === this.#prefix.length);
    this.#rows = foldKeys(lacksKey ? [this.#prefix, ...this.#keys] : this.#keys, this.#prefix);
    this.#showRows();
  }

  #selectedIndex() {
    return this.#rows.findIndex(({ text, count }) => text === this.#selected?.text && !count === !this.#selected.count);
  }

  #showRows() {
    const selected = this.#selectedIndex();
    const option = ({ text, count }, index) => {
      const attributes = { id: `key-${index}`, role: 'option', 'aria-selected': index === selected };
      if (count) attributes['data-keys'] = `${count}${this.#next ? '+' : ''} keys`;
      return element('div', attributes, text.slice(0, MOST_SHOWN_CHARACTERS));
    };
    fill(this.#box, ...this.#rows.map(option));
    this.#box.setAttribute('aria-activedescendant', this.#box.children[selected]?.id ?? '');
  }

  #moveSelection(event) {
    const selected = this.#selectedIndex();
    const target = { ArrowDown: selected + 1, ArrowUp: selected - 1, Home: 0, End: this.#rows.length - 1 }[event.key];
    if (target === undefined) return;
    event.preventDefault();
    this.#select(target);
  }

  #select(index) {
    const row = this.#rows[index];
    if (!row) return;
    this.#selected = row;
    this.#showRows();
    this.#box.children[index].scrollIntoView({ block: 'nearest' });
    if (!row.count) this.#listener.onSelect(this.#db, row.key);
  }
}
