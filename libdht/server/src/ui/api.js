// All requests of the page. Each of them only reads.
import { bytesField, percentEncode, utf8 } from './bytes.js';
import { DEAD_LETTERS, collectionKind } from './collections.js';
import { token } from './token.js';

const ANSWER_SECONDS = 4;
const LISTING_SECONDS = 120;
const WAIT_SECONDS = 20;
const KEYS_PER_PAGE = 100;
// So many of the largest values fit into one response.
const DEAD_LETTERS_PER_PAGE = 20;
export const MOST_STRING_BYTES = 16 * 1024;
const MOST_COLLECTION_BYTES = 8 * 1024 * 1024;
const PROXY_LOGIN = { message: 'A proxy asks for a login, or redirects. This page sends no cookie and no password.' };

/** An error that the node, or a proxy in front of it, has answered. */
export class Refusal extends Error {
  constructor(status, { error, message }) {
    super(message);
    this.status = status;
    this.code = error;
  }
}

/** The advice for an outage stands only at the top of the page, where it ends with the outage. */
export function explain(error) {
  if (!(error instanceof Refusal)) return 'No answer from the node.';
  const isOutage = error.code === 'not_applied' || error.code === 'no_cluster';
  return isOutage ? 'The cluster cannot answer now. This page keeps trying.' : error.message;
}

/** A response without an error code of dhtd comes from a proxy, so it tells nothing about the node or the request. */
async function refusalOf(response) {
  const { status } = response;
  const body = await response.json().catch(() => null);
  const hasCode = typeof body?.error === 'string' && /^[a-z_]+$/.test(body.error) && typeof body.message === 'string';
  if (hasCode) return new Refusal(status, body);
  if (status === 401 || status === 403) return new Refusal(0, PROXY_LOGIN);
  const message = `The response has the status ${status} without an error code of dhtd, so a proxy may have sent it.`;
  return new Refusal(status, { message });
}

async function request(path, { seconds = ANSWER_SECONDS, signal, headers, ...options } = {}) {
  const timeout = AbortSignal.timeout(seconds * 1000);
  // The URL is relative, because a proxy may serve the node below a path.
  const response = await fetch(`../${path}`, {
    ...options,
    headers: { ...headers, ...(token && { Authorization: `Bearer ${token}` }) },
    credentials: 'omit', // Otherwise a 401 opens the browser's own dialog for a password.
    cache: 'no-store',
    redirect: 'manual',
    signal: signal ? AbortSignal.any([signal, timeout]) : timeout,
  });
  if (response.status >= 400) throw await refusalOf(response);
  const isPage = response.headers.get('Content-Type')?.startsWith('text/html');
  if (isPage || response.type === 'opaqueredirect') throw new Refusal(0, PROXY_LOGIN);
  return response;
}

export const getStatus = async () => (await request('dht/status')).json();
export const getMetrics = async () => (await request('metrics')).text();
export const getPartitions = async () => (await request('dht/partitions', { seconds: WAIT_SECONDS })).json();
export const getTop = async (order, signal) => (await request(`dht/top?sort=${order}`, { signal })).json();
export const locateKey = async (db, key, signal) =>
  (await request(`dht/where?db=${db}&key=${percentEncode(key)}`, { signal })).json();

/** Returns {keys, next}. `next` is the cursor of the following page, or null. */
export async function listKeys(db, prefix, cursor, signal) {
  const path = `kv?db=${db}&prefix=${percentEncode(prefix)}&limit=${KEYS_PER_PAGE}&cursor=${cursor}`;
  const response = await request(path, { seconds: LISTING_SECONDS, signal });
  // If a listing fails half-way, the node breaks the connection, and the browser drops the line with the reason.
  const text = await response.text().catch(() => {
    throw new Refusal(503, { message: 'The listing broke off. It needs all partitions to be served.' });
  });
  const lines = jsonLines(text);
  const last = lines.pop();
  if (last.error) throw new Refusal(503, last);
  return { keys: lines.map((line) => bytesField(line, 'key')), next: last.next };
}

function entryTarget(db, key, route = 'kv') {
  const segment = percentEncode(key);
  // Browsers and proxies normalize a path, even if it is percent-encoded.
  const isFragile = /(^|%2F)\.{0,2}($|%2F)|%(5C|3B|25|3F|23)/.test(segment);
  return isFragile ? `${route}/?key=${segment}&db=${db}` : `${route}/${segment}?db=${db}`;
}

const jsonLines = (text) => text.split('\n').filter(Boolean).map((line) => JSON.parse(line));

function itemOf(line, name) {
  const bytes = bytesField(line, name);
  return { bytes, size: bytes.length };
}

const readLines = async (path, signal) => jsonLines(await (await request(path, { signal })).text());

function textItem(text) {
  const bytes = utf8(String(text));
  return { bytes, size: bytes.length };
}

const SEQUENCE_ROWS = {
  list: (line, index) => [textItem(index), itemOf(line, 'value')],
  stream: ({ id, fields }) => [textItem(id), fields.map((field) => [itemOf(field, 'field'), itemOf(field, 'value')])],
  queue: (job) => [...[job.id, job.state, job.attempts].map(textItem), itemOf(job, 'value')],
};

/**
 * The first ranks of a stream or queue are its bookkeeping, which has no lines. A stream may have millions of them, so
 * this searches for their end.
 */
async function readSequence(db, key, type, firstRank, limit, signal) {
  const read = (rank, count) => readLines(`${entryTarget(db, key)}&elements&cursor=${rank}&limit=${count}`, signal);
  const hasOnlyBookkeeping = (lines) => lines.length === 1 && lines[0].next !== null;
  let cursor = Number(firstRank);
  let lines = await read(cursor, limit);
  while (hasOnlyBookkeeping(lines)) {
    cursor = Number(lines[0].next);
    for (let step = limit; step > 0; ) {
      const maySkip = hasOnlyBookkeeping(await read(cursor + step - 1, 1));
      if (maySkip) cursor += step;
      step = maySkip ? 2 * step : Math.floor(step / 2);
    }
    lines = await read(cursor, limit);
  }
  const { next } = lines.pop();
  return { rows: lines.map((line, index) => SEQUENCE_ROWS[type](line, cursor + index)), next };
}

async function readDeadLetters(db, key, offset, signal) {
  const limit = DEAD_LETTERS_PER_PAGE;
  // One more dead letter shows whether a page follows.
  const lines = await readLines(`${entryTarget(db, key, 'queue')}&dead&offset=${offset}&limit=${limit + 1}`, signal);
  const row = (job) => [textItem(job.receipt), textItem(job.attempts), itemOf(job, 'value')];
  return { rows: lines.slice(0, limit).map(row), next: lines.length > limit ? offset + limit : null };
}

export const getQueueCounts = async (db, key, signal) =>
  (await request(entryTarget(db, key, 'queue'), { signal })).json();

/**
 * Returns {rows, next}: a page of a large collection, and the cursor of the following page or null. The rows are those
 * of parseCollection. The cursor of a sorted set is a rank, so that its members come in their order.
 */
export async function readElements(db, key, type, cursor, limit, signal) {
  if (type === DEAD_LETTERS.type) return readDeadLetters(db, key, cursor, signal);
  if (type in SEQUENCE_ROWS) return readSequence(db, key, type, cursor, limit, signal);
  const read = (query) => readLines(`${entryTarget(db, key)}&${query}`, signal);
  if (type === 'sorted_set') {
    // One more member shows whether a page follows.
    const lines = await read(`scores&offset=${cursor}&limit=${limit + 1}`);
    const row = (line) => [itemOf(line, 'member'), { score: Number(String(line.score).replace('inf', 'Infinity')) }];
    return { rows: lines.slice(0, limit).map(row), next: lines.length > limit ? cursor + limit : null };
  }
  const lines = await read(`${type === 'hash' ? 'fields' : 'members'}&cursor=${cursor}&limit=${limit}`);
  const { next } = lines.pop();
  const columns = type === 'hash' ? ['field', 'value'] : ['member'];
  return { rows: lines.map((line) => columns.map((name) => itemOf(line, name))), next };
}

/** Stands for the entry of a key that does not exist. */
export const ABSENT = { version: '0' };

/**
 * Returns ABSENT or {version, end, size, value}. `end` is on the clock of Date.now(), or null. `value` is only the
 * beginning of a large value. A large collection, and any list, stream or queue, has {version, end, summary}. If an
 * entry is `known`, the request may wait for a change.
 */
export async function readEntry(db, key, known, signal) {
  try {
    const entry = await readAt(`${entryTarget(db, key)}&summary`, known, signal);
    const maySummarize = entry !== known && entry.value && collectionKind(entry.value)?.isSequence;
    return maySummarize ? await withSummary(db, key, entry, signal) : entry;
  } catch (error) {
    if (error.code === 'no_such_key') return ABSENT;
    throw error;
  }
}

/** A string that only begins with the mark of a sequence stays as it is. */
async function withSummary(db, key, entry, signal) {
  try {
    const response = await request(`${entryTarget(db, key)}&size`, { signal });
    return { version: entry.version, end: entry.end, summary: await response.json() };
  } catch (error) {
    if (error.code === 'wrong_type') return entry;
    throw error;
  }
}

const endAfter = (ttl) => (ttl === null ? null : Date.now() + Number(ttl) * 1000);

async function readAt(target, known, signal) {
  const response = await request(`${target}${known ? `&wait=${WAIT_SECONDS}` : ''}`, {
    headers: known && { 'If-None-Match': `"${known.version}"` },
    seconds: WAIT_SECONDS + ANSWER_SECONDS,
    signal,
  });
  const { status, headers, body } = response;
  if (status === 304) return known;
  const version = headers.get('ETag').match(/\d+/)[0];
  const end = endAfter(headers.get('DHT-TTL'));
  const isSummary = headers.get('Content-Type')?.startsWith('application/json');
  if (isSummary) return { version, end, summary: await response.json() };
  const value = await readBeginning(body);
  const size = Number(headers.get('Content-Length') ?? value.length);
  return { version, end, size, value };
}

async function readBeginning(body) {
  const reader = body.getReader();
  const chunks = [];
  let length = 0;
  const readUpTo = async (most) => {
    while (length < most) {
      const { done, value } = await reader.read();
      if (done) break;
      chunks.push(value);
      length += value.length;
    }
    return new Uint8Array(await new Blob(chunks).slice(0, most).arrayBuffer());
  };
  const beginning = await readUpTo(MOST_STRING_BYTES);
  const bytes = collectionKind(beginning) ? await readUpTo(MOST_COLLECTION_BYTES) : beginning;
  await reader.cancel();
  return bytes;
}
