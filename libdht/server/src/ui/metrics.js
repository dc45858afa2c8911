// The rate and the latency of a node's requests, from two answers of /metrics.
//
// Both come from the histogram of durations. The node does not time the requests that this page repeats.

const BUCKET = /^dhtd_request_duration_seconds_bucket\{.*le="(.+?)".*\} (\S+)$/gm;
const START_TIME = /^process_start_time_seconds (\S+)$/m;

/** Returns a sample. Its buckets map a duration to the number of requests, of all protocols, that took no longer. */
export function parseMetrics(text, timeMs) {
  const buckets = new Map();
  for (const [, label, count] of text.matchAll(BUCKET)) {
    const bound = label === '+Inf' ? Infinity : Number(label);
    buckets.set(bound, (buckets.get(bound) ?? 0) + Number(count));
  }
  return { timeMs, buckets, started: text.match(START_TIME)?.[1] };
}

/** Interpolates within a bucket, as histogram_quantile of Prometheus does. */
function quantile(buckets, fraction) {
  const rank = fraction * buckets.at(-1).count;
  if (rank === 0) return null;
  const index = buckets.findIndex(({ count }) => count >= rank);
  const [lower, upper] = [buckets[index - 1] ?? { bound: 0, count: 0 }, buckets[index]];
  if (upper.bound === Infinity) return lower.bound;
  return lower.bound + ((upper.bound - lower.bound) * (rank - lower.count)) / (upper.count - lower.count);
}

/** Returns {rate, median, p99}. A figure is null if it is unknown, as after a restart of the node. */
export function trafficBetween(older, newer) {
  const unknown = { rate: null, median: null, p99: null };
  if (!older || older.started !== newer.started || older.timeMs >= newer.timeMs) return unknown;
  const buckets = Array.from(newer.buckets, ([bound, count]) => ({ bound, count: count - older.buckets.get(bound) }));
  if (buckets.some(({ count }) => count < 0)) return unknown;
  const rate = (buckets.at(-1).count * 1000) / (newer.timeMs - older.timeMs);
  return { rate, median: quantile(buckets, 0.5), p99: quantile(buckets, 0.99) };
}
