// The table of members.
import { byId, element, fill } from './dom.js';
import { UNKNOWN, compareNames, counted, formatBytes, formatCount, formatRate } from './format.js';
import { colourOf, memberLabel } from './member_colours.js';

// Members that need attention come first, because a long table scrolls.
const STATE_ORDER = ['no-lease', 'down', 'excluded', 'damaged', 'silent', 'leaving', 'joining', 'unknown', 'active'];
const MOST_MEMBERS_WITHOUT_TILES = 5;
const TONES = { active: 'good', down: 'bad', excluded: 'bad', damaged: 'bad', 'no-lease': 'bad' };

const hasMajority = (status) => status.members.some(({ lease }) => lease);

/** The same words as in `dht status`. Without a majority, the node cannot know which other members run. */
function stateOf(member, status) {
  if (member.excluded) return 'excluded';
  if (!hasMajority(status)) return member.id === status.id ? 'no-lease' : 'unknown';
  if (member.state !== 'active') return member.state;
  if (!member.lease) return 'silent';
  return status.copy_faults?.some(({ kind, node }) => kind === 'damaged' && node === member.name) ? 'damaged' : 'active';
}

/** The sum of a figure over the members that run, or null if the node has no statistics. */
export function clusterTotal(status, figure) {
  if (!status.has_statistics) return null;
  return status.members.reduce((sum, member) => sum + (member.state === 'down' ? 0 : member[figure]), 0);
}

/** The number of entries, or null if a member that is the primary of some partitions does not report. */
export function entryTotal(status) {
  return status.members.some(({ primary, lease }) => primary > 0 && !lease) ? null : clusterTotal(status, 'entries');
}

const note = (text) => element('span', { class: 'note' }, text ? ` ${text}` : '');

function gauge(value, most, ...content) {
  return element('div', { class: 'gauge', '--share': `${Math.min((100 * value) / (most || 1), 100)}%` }, ...content);
}

function space(member) {
  const { used_bytes: used = null, free_bytes: free = null } = member;
  const usedText = used === null ? UNKNOWN : formatBytes(used);
  const freeText = free === null ? '' : ` · ${formatBytes(free)} free`;
  const content = [usedText, element('span', { class: 'optional note' }, freeText)];
  const cell = used === null || free === null ? element('div', {}, ...content) : gauge(used, used + free, ...content);
  const place = member.durable ? `on disk, and ${formatBytes(member.memory_bytes)} of cache and buffers` : 'in memory';
  cell.title = `${usedText}${freeText} ${place}`;
  return cell;
}

function row(member, status, mostLoad) {
  const hasFigures = status.has_statistics && member.lease;
  const figure = (classes, content) => element('td', { class: classes }, hasFigures ? content : UNKNOWN);
  const version = `${member.version || UNKNOWN}${status.voters.includes(member.name) ? ' · voter' : ''}`;
  const waiting = member.waits_for && `waits for ${member.waits_for}`;
  const showsZone = status.zones.list.length > 1 && !member.address.startsWith(`${member.zone}:`);
  const zone = showsZone ? ` in ${member.zone}` : '';
  const isLeader = member.name === status.leader && hasMajority(status);
  const stateName = stateOf(member, status);
  const state = element('span', { class: TONES[stateName] ?? 'warning' }, stateName);
  return element(
    'tr',
    { '--colour': colourOf(member.name), title: `${member.address} in zone ${member.zone}, ${version} ${waiting}` },
    element('th', { scope: 'row' }, memberLabel(member.name), note(isLeader && 'leader')),
    element('td', {}, state, note(waiting)),
    element('td', { class: 'optional note' }, member.address + zone),
    element('td', { class: 'optional note version' }, version),
    figure('optional number', formatCount(member.entries)),
    figure('number', gauge(member.operations_per_s, mostLoad, `${formatRate(member.operations_per_s)}/s`)),
    figure('number', space(member)),
  );
}

/** Members report at different moments, so a partition that changes its primary may count twice, or not at all. */
function describeData(status, hasNewMap) {
  const entries = entryTotal(status);
  if (entries === null) return [];
  const about = hasNewMap || status.partitions.moving > 0 ? 'about ' : '';
  return [about + counted(entries, 'entry', 'entries'), `${formatBytes(clusterTotal(status, 'bytes'))} of data`];
}

export function showMembers(status, hasNewMap) {
  // Give out the colours by name, so that a reload after a failure does not change them.
  status.members.map(({ name }) => name).toSorted(compareNames).forEach(colourOf);
  const rank = (member) => STATE_ORDER.indexOf(stateOf(member, status));
  const members = status.members.toSorted((a, b) => rank(a) - rank(b) || compareNames(a.name, b.name));
  const mostLoad = Math.max(...members.map((member) => member.operations_per_s));
  byId('member-rows').parentElement.classList.toggle('tiles', members.length > MOST_MEMBERS_WITHOUT_TILES);
  fill(byId('member-rows'), ...members.map((member) => row(member, status, mostLoad)));

  const byState = Map.groupBy(members, (member) => stateOf(member, status));
  const totals = Array.from(byState, ([state, all]) => `${all.length} ${state}`);
  totals.push(...describeData(status, hasNewMap));
  const { total, no_durable_copy: inMemory } = status.partitions;
  if (inMemory > 0) totals.push(`${inMemory === total ? 'all data' : counted(inMemory, 'partition')} only in memory`);
  const { room_for_loss: fits = {} } = status;
  const survives = !status.warnings?.some(({ kind }) => kind === 'no_fault_tolerance');
  if (fits.member && survives) totals.push(`room to lose a member${fits.zone ? ' or zone' : ''}`);
  fill(byId('member-totals'), totals.join(' · '));
}
