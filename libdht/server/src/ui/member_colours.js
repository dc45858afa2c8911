// One colour for each member, the same in all panels. A member keeps its colour while other members come and go.
import { element } from './dom.js';

// Successive hues are far apart. Red and amber are missing, because they mean trouble.
const HUES = [255, 170, 305, 125, 215, 340, 280, 148];
const LIGHTNESSES = [72, 60, 84, 48];

const indexes = new Map();

export function colourOf(name) {
  if (!indexes.has(name)) indexes.set(name, indexes.size);
  const index = indexes.get(name);
  const lightness = LIGHTNESSES[Math.floor(index / HUES.length) % LIGHTNESSES.length];
  return `oklch(${lightness}% 0.125 ${HUES[index % HUES.length]})`;
}

export function memberLabel(name) {
  return element('bdi', {}, element('i', { class: 'swatch', '--colour': colourOf(name) }), name);
}
