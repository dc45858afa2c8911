// Numbers and names as people read them.

export const UNKNOWN = '–';

const threeDigits = new Intl.NumberFormat('en', { maximumSignificantDigits: 3 }).format;

export const formatCount = new Intl.NumberFormat('en', { maximumFractionDigits: 0 }).format;
export const formatRate = new Intl.NumberFormat('en', { notation: 'compact' }).format;
export const formatClock = new Intl.DateTimeFormat('en-GB', { timeStyle: 'medium' }).format;
export const formatMoment = new Intl.DateTimeFormat('en-GB', { dateStyle: 'medium', timeStyle: 'medium' }).format;

/** Sorts "n2" before "n10". */
export const compareNames = new Intl.Collator('en', { numeric: true }).compare;

export const counted = (count, one, many = `${one}s`) => `${formatCount(count)} ${count === 1 ? one : many}`;

export function formatBytes(bytes) {
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];
  const power = units.findLastIndex((_, index) => index === 0 || bytes >= 1024 ** index);
  const amount = bytes / 1024 ** power;
  return `${amount < 1000 ? threeDigits(amount) : formatCount(amount)} ${units[power]}`;
}

export function formatLatency(seconds) {
  if (seconds >= 1) return `${threeDigits(seconds)} s`;
  return seconds >= 1e-3 ? `${threeDigits(seconds * 1e3)} ms` : `${Math.round(seconds * 1e6)} µs`;
}

export function formatTimeLeft(exactSeconds) {
  const seconds = Math.max(0, Math.ceil(exactSeconds));
  const [minutes, hours, days] = [60, 3600, 86400].map((unit) => Math.floor(seconds / unit));
  if (days > 0) return `${days} d ${hours % 24} h`;
  if (hours > 0) return `${hours} h ${minutes % 60} min`;
  return minutes > 0 ? `${minutes} min ${seconds % 60} s` : `${seconds} s`;
}
