// The charts of requests and of latency.
import { Chart } from './chart.js';
import { byId } from './dom.js';
import { formatLatency, formatRate } from './format.js';
import { clusterTotal } from './members.js';
import { parseMetrics, trafficBetween } from './metrics.js';

const requests = new Chart(byId('requests'), { labels: ['cluster', 'this node'], format: formatRate, leastTop: 10 });
const latency = new Chart(byId('latency'), {
  labels: ['median', '99%'],
  format: formatLatency,
  leastTop: 1e-4,
  isSparse: true,
});
let previous = null;

export function showTraffic(status, metrics) {
  const sample = parseMetrics(metrics, Date.now());
  const { rate, median, p99 } = trafficBetween(previous, sample);
  previous = sample;
  requests.add(sample.timeMs, [clusterTotal(status, 'operations_per_s'), rate]);
  latency.add(sample.timeMs, [median, p99]);
}
