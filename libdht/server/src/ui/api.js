// All requests of the page. Each of them only reads.
import { bytesField, percentEncode } from './bytes.js';
import { collectionKind } from './collections.js';
import { token } from './token.js';

const ANSWER_SECONDS = 4;
const LISTING_SECONDS = 120;
const WAIT_SECONDS = 20;
const KEYS_PER_PAGE = 100;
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

function entryTarget(db, key) {
  const segment = percentEncode(key);
  // Browsers and proxies normalize a path, even if it is percent-encoded.
  const isFragile = /(^|%2F)\.{0,2}($|%2F)|%(5C|3B|25|3F|23)/.test(segment);
  return isFragile ? `kv/?key=${segment}&db=${db}` : `kv/${segment}?db=${db}`;
}

const jsonLines = (text) => text.split('\n').filter(Boolean).map((line) => JSON.parse(line));

function itemOf(line, name) {
  const bytes = bytesField(line, name);
  return { bytes, size: bytes.length };
}

/**
 * Returns {rows, next}: a page of a large collection, and the cursor of the following page or null. The rows are those
 * of parseCollection. The cursor of a sorted set is a rank, so that its members come in their order.
 */
export async function readElements(db, key, type, cursor, limit, signal) {
  const read = async (query) => jsonLines(await (await request(`${entryTarget(db, key)}&${query}`, { signal })).text());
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
 * beginning of a large value. A large collection has {version, end, summary}. If an entry is `known`, the request may
 * wait for a change.
 */
export async function readEntry(db, key, known, signal) {
  try {
    return await readAt(`${entryTarget(db, key)}&summary`, known, signal);
  } catch (error) {
    if (error.code === 'no_such_key') return ABSENT;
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
