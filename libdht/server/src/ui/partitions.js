// The bar of all partitions. They are grouped by primary, because there may be more partitions than pixels.
import { byId, element, fill } from './dom.js';
import { compareNames, formatBytes, formatCount, formatTimeLeft } from './format.js';
import { colourOf, memberLabel } from './member_colours.js';

const CONDITIONS = Object.entries({
  healthy: 'healthy',
  moving: 'moving',
  under_replicated: 'under-replicated',
  unserved: 'unserved',
});

const conditionOf = ({ state, moving }) => (moving && state !== 'unserved' ? 'moving' : state);

function share(name, partitions) {
  const groups = Map.groupBy(partitions, conditionOf);
  const parts = CONDITIONS.filter(([condition]) => groups.has(condition))
    .map(([condition, words]) => ({ condition, words, count: groups.get(condition).length }));
  const title = `${name}: ${parts.map(({ count, words }) => `${count} ${words}`).join(', ')}`;
  const segment = ({ condition, count }) => element('div', { class: `segment ${condition}`, '--count': count });
  return element(
    'div',
    { role: 'img', title, '--count': partitions.length, '--colour': colourOf(name) },
    element('div', { class: 'segments' }, ...parts.map(segment)),
    element('div', { class: 'note' }, element('bdi', {}, name)),
  );
}

export function showPartitionBar(partitions) {
  const groups = [...Map.groupBy(partitions, ({ primary }) => primary)].sort(([a], [b]) => compareNames(a, b));
  fill(byId('partition-bar'), ...groups.map(([primary, group]) => share(primary, group)));
}

function progress({ kind, node, done, total }) {
  const bar = element('progress', { value: done, max: total, 'aria-label': `${kind} of ${node}` });
  return element('li', {}, memberLabel(node), kind === 'join' ? ' joins ' : ' leaves ', bar);
}

function moveItem({ remaining_bytes: bytes, bytes_per_s: rate, remaining_seconds: seconds }) {
  const parts = [];
  if (bytes > 0) parts.push(`about ${formatBytes(bytes)} to go`);
  if (rate !== undefined) parts.push(rate === 0 ? 'stalled' : `${formatBytes(rate)}/s`);
  if (seconds !== undefined) parts.push(`${formatTimeLeft(seconds)} left`);
  return element('li', { id: 'move' }, `Copying: ${parts.join(', ')}`);
}

export function showPartitionCounts(status) {
  const { partitions, operations, move, replicas, min_copies: minimum, fault_tolerance: left } = status;
  const legendItem = ([condition, words]) => {
    const count = element('b', {}, formatCount(partitions[condition]));
    return element('li', {}, element('i', { class: `swatch ${condition}` }), count, ` ${words}`);
  };
  const running = left && partitions.unserved === 0 ? left.by_copies + 1 : replicas;
  const share = running < replicas ? `${running} of ${replicas}` : replicas;
  const copies = replicas ? `; copies: ${share}, at least ${minimum}` : '';
  const below = partitions.below_minimum > 0 ? `; ${formatCount(partitions.below_minimum)} below the minimum` : '';
  fill(byId('partition-total'), `${formatCount(partitions.total)}, grouped by primary${copies}${below}`);
  fill(byId('partition-counts'), ...CONDITIONS.map(legendItem));
  fill(byId('operations'), ...(move ? [moveItem(move)] : []), ...operations.map(progress));
}
