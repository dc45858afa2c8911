// The state of the cluster in a few words. The server ranks the faults: see `health` in http_status.md.
import { counted, formatMoment } from './format.js';

const MOST_DETAILS_SHOWN = 5;

const titleOf = ({ kind }) => kind[0].toUpperCase() + kind.slice(1).replaceAll('_', ' ');

export const hasLeft = (status) => status.health.faults[0]?.kind === 'left_cluster';

/** Returns {tone, text, alert} for the worst thing in an answer of /dht/status. */
export function healthOf(status) {
  const { health: { level, faults: [worst], risks, advice }, warnings } = status;
  const remarks = risks.length === 0 && warnings.length > 0 && !worst ? [counted(warnings.length, 'warning')] : risks;
  const sentences = worst ? [worst.message, ...advice, worst.runbook && `Runbook: ${worst.runbook}`] : [];
  const text = [worst ? titleOf(worst) : 'Healthy', ...remarks].join(' · ');
  return { tone: level, text, alert: sentences.filter(Boolean).join(' ') };
}

/** Since when the cluster is degraded, who is missing, and what it still survives unless a warning says that. */
function describeDegradation({ degraded_since_s: since, members, fault_tolerance: left, warnings }) {
  if (!since) return '';
  const missing = left ? members.filter(({ lease, dispensable }) => !lease && !dispensable).map(({ name }) => name) : [];
  const isWarned = warnings.some(({ kind }) => kind === 'no_fault_tolerance');
  return [`Degraded since ${formatMoment(since * 1000)}.`, missing.length > 0 && `Not serving: ${missing.join(', ')}.`,
    !isWarned && left?.message].filter(Boolean).join(' ');
}

/** The faults of copies and the symptoms that the alert does not have. */
function describeDetails(status) {
  const { copy_faults: copyFaults = [], symptoms = [] } = status;
  const { alert } = healthOf(status);
  const all = [...copyFaults.map(({ message }) => message), ...symptoms.map(({ message }) => `${message}.`)];
  const details = all.filter((message) => !alert.includes(message));
  const hidden = details.length - MOST_DETAILS_SHOWN;
  return details.slice(0, MOST_DETAILS_SHOWN).join(' ') + (hidden > 0 ? ` And ${hidden} more.` : '');
}

/** What the alert leaves out. Of the warnings, it has the first of each kind. */
export function noticeOf(status) {
  const { health, possible_loss: possibleLoss, warnings = [] } = status;
  // A warning about certificates already names all its members.
  const topicOf = ({ kind, message }) => (kind.startsWith('certificate_') ? message : kind);
  const messages = Array.from(Map.groupBy(warnings, topicOf).values(), ([first, ...others]) =>
    first.message + (others.length > 0 ? ` The same holds for ${counted(others.length, 'more member')}.` : ''));
  const advice = health.faults.length === 0 ? health.advice : [];
  return [describeDegradation(status), possibleLoss, describeDetails(status), ...messages, ...advice]
    .filter(Boolean).join('\n');
}
