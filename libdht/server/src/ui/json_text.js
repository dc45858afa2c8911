// Formats a value that is JSON.

const TOKEN = /"(?:[^"\\]|\\.)*"|\{\s*\}|\[\s*\]|[{}[\],:]|[^\s{}[\],:"]+/g;
const DEEPEST_INDENT = 20;

/** Returns an object or array with line breaks, or null for other text. Changes no token: a parser would round numbers. */
export function formatJson(text) {
  try {
    if (!(JSON.parse(text) instanceof Object)) return null;
  } catch {
    return null;
  }
  let depth = 0;
  const newLine = (change) => `\n${'  '.repeat(Math.min((depth += change), DEEPEST_INDENT))}`;
  const format = (token) => {
    if (token === '{' || token === '[') return token + newLine(1);
    if (token === '}' || token === ']') return newLine(-1) + token;
    if (token === ',') return token + newLine(0);
    return token === ':' ? ': ' : token;
  };
  return text.match(TOKEN).map(format).join('');
}
