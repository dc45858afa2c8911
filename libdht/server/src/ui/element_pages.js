// ElementPages: the visitor's place in a large collection, which the page reads one page at a time.
import { readElements } from './api.js';

const ELEMENTS_PER_PAGE = 100;

export class ElementPages {
  #db;
  #key;
  #type = null;
  #cursors = [0]; // of the pages up to the present one
  #next = null;

  constructor(db, key) {
    this.#db = db;
    this.#key = key;
  }

  get number() {
    return this.#cursors.length;
  }

  get hasNext() {
    return this.#next !== null;
  }

  /** `step` is 1 or -1. Until the next `read`, the cursor of the following page is unknown. */
  turn(step) {
    if (step > 0 && this.hasNext) this.#cursors.push(this.#next);
    if (step < 0 && this.number > 1) this.#cursors.pop();
    this.#next = null;
  }

  /** Returns the rows of the present page, or null if the visitor has turned it meanwhile. */
  async read(type, signal) {
    if (type !== this.#type) this.#cursors = [0];
    this.#type = type;
    const cursor = this.#cursors.at(-1);
    const { rows, next } = await readElements(this.#db, this.#key, type, cursor, ELEMENTS_PER_PAGE, signal);
    if (type !== this.#type || cursor !== this.#cursors.at(-1)) return null;
    this.#next = next;
    return rows;
  }
}
