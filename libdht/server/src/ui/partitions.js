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

/** `parts` have a `count`, which is their width. */
function share(name, title, parts) {
  const segment = ({ condition, count, ...more }) =>
    element('div', { class: `segment ${condition}`, '--count': count, ...more });
  return element(
    'div',
    { role: 'img', title, '--count': parts.reduce((sum, { count }) => sum + count, 0), '--colour': colourOf(name) },
    element('div', { class: 'segments' }, ...parts.map(segment)),
    element('div', { class: 'note' }, element('bdi', {}, name)),
  );
}

function shareByCount([name, partitions]) {
  const groups = Map.groupBy(partitions, conditionOf);
  const present = CONDITIONS.filter(([condition]) => groups.has(condition));
  const title = `${name}: ${present.map(([condition, words]) => `${groups.get(condition).length} ${words}`).join(', ')}`;
  return share(name, title, present.map(([condition]) => ({ condition, count: groups.get(condition).length })));
}

function shareBySize([name, copies], { largest, usual_bytes: usual }) {
  const sizes = new Map(largest.map(({ partition, bytes }) => [partition, bytes]));
  const groups = Map.groupBy(copies, copy => (sizes.has(copy.partition) ? copy.partition : conditionOf(copy)));
  const parts = [...groups].map(([key, group]) => {
    const count = sizes.get(key) ?? group.length * usual;
    const what = sizes.has(key) ? `Partition ${key}` : `${group.length} smaller partitions`;
    const condition = `${conditionOf(group[0])}${sizes.has(key) ? ' large' : ''}`;
    return { condition, count, title: `${what}: ${formatBytes(count)}` };
  });
  const total = parts.reduce((sum, { count }) => sum + count, 0);
  return share(name, `${name}: about ${formatBytes(total)}`, parts.sort((a, b) => b.count - a.count));
}

/** With `sizes`, which is the status's `partition_sizes`, the bar has all copies, and their widths are their bytes. */
export function showPartitionBar(partitions, sizes) {
  const holders = one => (sizes ? [one.primary, ...one.backups] : [one.primary]).map(holder => ({ ...one, holder }));
  const groups = [...Map.groupBy(partitions.flatMap(holders), ({ holder }) => holder)];
  groups.sort(([a], [b]) => compareNames(a, b));
  fill(byId('partition-bar'), ...groups.map(group => (sizes ? shareBySize(group, sizes) : shareByCount(group))));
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

export function showPartitionCounts(status, isBySize) {
  const { partitions, operations, move, replicas, min_copies: minimum, fault_tolerance: left } = status;
  const legendItem = ([condition, words]) => {
    const count = element('b', {}, formatCount(partitions[condition]));
    return element('li', {}, element('i', { class: `swatch ${condition}` }), count, ` ${words}`);
  };
  const running = left && partitions.unserved === 0 ? left.by_copies + 1 : replicas;
  const share = running < replicas ? `${running} of ${replicas}` : replicas;
  const automatic = status.min_copies_automatic ? ' (automatic)' : '';
  const copies = replicas ? `; copies: ${share}, at least ${minimum}${automatic}` : '';
  const below = partitions.below_minimum > 0 ? `; ${formatCount(partitions.below_minimum)} below the minimum` : '';
  const grouping = isBySize ? 'holder' : 'primary';
  fill(byId('partition-total'), `${formatCount(partitions.total)}, grouped by ${grouping}${copies}${below}`);
  fill(byId('partition-counts'), ...CONDITIONS.map(legendItem));
  fill(byId('operations'), ...(move ? [moveItem(move)] : []), ...operations.map(progress));
}
