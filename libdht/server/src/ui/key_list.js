// KeyList: the keys with a prefix. The visitor selects one by pointer or keyboard.
import { explain, listKeys } from './api.js';
import { keyBytes, keyText } from './bytes.js';
import { byId, element, fill } from './dom.js';
import { compareNames, counted, formatClock } from './format.js';

// A listing may read the whole table. So the page repeats a listing by itself only if the table is small.
const MOST_ENTRIES_TO_RELIST = 1000;
const RELIST_MS = 3000;
const MOST_SHOWN_CHARACTERS = 200;
const FIRST_CURSOR = '0';

export class KeyList {
  #box = byId('key-list');
  #onSelect;
  #prefix = keyBytes('');
  #rows = []; // {key, text}
  #selectedText = null;
  #next = null;
  #listing = null; // the AbortController of the listing under way
  #relistAtMs = 0;
  #hasListed = false;

  constructor(onSelect) {
    this.#onSelect = onSelect;
    byId('key-form').addEventListener('submit', (event) => {
      event.preventDefault();
      this.#prefix = keyBytes(byId('prefix').value);
      this.#show([], null, 'Listing…');
      this.#list(FIRST_CURSOR);
    });
    byId('prefix').addEventListener('keydown', (event) => {
      if (event.key !== 'ArrowDown' || this.#rows.length === 0) return;
      this.#box.focus();
      this.#moveSelection(event);
    });
    byId('more-keys').addEventListener('click', () => this.#list(this.#next));
    this.#box.addEventListener('click', (event) => this.#select([...this.#box.children].indexOf(event.target)));
    this.#box.addEventListener('keydown', (event) => this.#moveSelection(event));
    document.addEventListener('keydown', (event) => {
      if (event.key !== '/' || event.target instanceof HTMLInputElement) return;
      event.preventDefault();
      byId('prefix').focus();
    });
  }

  /** Lists the keys if that is due. `entries` is the size of the table, or null. */
  refresh(entries) {
    if (this.#listing || performance.now() < this.#relistAtMs) return;
    if (!this.#hasListed || (entries !== null && entries <= MOST_ENTRIES_TO_RELIST)) this.#list(FIRST_CURSOR);
  }

  stop() {
    this.#listing?.abort();
  }

  async #list(cursor) {
    this.stop();
    const { signal } = (this.#listing = new AbortController());
    const startMs = performance.now();
    const kept = cursor === FIRST_CURSOR ? [] : this.#rows;
    let mayRelist = cursor === FIRST_CURSOR; // A new listing would drop the further pages.
    try {
      const { keys, next } = await listKeys(this.#prefix, cursor, signal);
      const page = keys.map((key) => ({ key, text: keyText(key) })).sort((a, b) => compareNames(a.text, b.text));
      const count = counted(kept.length + page.length, 'key');
      this.#show([...kept, ...page], next, `${count}${next ? ' so far' : ''} · listed at ${formatClock()}`);
      this.#hasListed = true;
    } catch (error) {
      if (signal.aborted) return;
      const message = error.code === 'forbidden' ? 'The token does not allow this prefix.' : explain(error);
      this.#show(kept, kept.length > 0 ? cursor : null, message);
      if (error.status < 500) mayRelist = false;
    }
    this.#listing = null;
    // Many partitions make even the listing of a small table slow. Listings take at most a tenth of the time.
    this.#relistAtMs = mayRelist ? startMs + Math.max(RELIST_MS, 10 * (performance.now() - startMs)) : Infinity;
  }

  #show(rows, next, message) {
    this.#rows = rows;
    this.#next = next;
    byId('more-keys').hidden = next === null;
    fill(byId('key-count'), message);
    this.#showRows();
  }

  #selectedIndex() {
    return this.#rows.findIndex(({ text }) => text === this.#selectedText);
  }

  #showRows() {
    const selected = this.#selectedIndex();
    const option = ({ text }, index) => {
      const attributes = { id: `key-${index}`, role: 'option', 'aria-selected': index === selected };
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
    this.#selectedText = row.text;
    this.#showRows();
    this.#box.children[index].scrollIntoView({ block: 'nearest' });
    this.#onSelect(row.key);
  }
}
