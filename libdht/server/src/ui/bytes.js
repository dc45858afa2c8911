// Keys and values are any bytes (Uint8Array). These functions convert them from JSON, and for URLs and people.

const hex = (byte) => byte.toString(16).padStart(2, '0');
const isPrintable = (byte) => byte >= 0x20 && byte < 0x7f;
const escapeByte = (byte) => `\\x${hex(byte)}`;

export const utf8 = (text) => new TextEncoder().encode(text);

/** The field `name` of a line of JSON. Bytes that are not UTF-8 come in base64, under another name. */
export function bytesField(line, name) {
  return name in line ? utf8(line[name]) : Uint8Array.from(atob(line[`${name}64`]), (byte) => byte.charCodeAt(0));
}

/** Also encodes slashes, so that the browser does not shorten a key such as "a/../b". */
export function percentEncode(bytes) {
  const encode = (byte) => (isPrintable(byte) ? encodeURIComponent(String.fromCharCode(byte)) : `%${hex(byte)}`);
  return Array.from(bytes, encode).join('');
}

/** The text, or null if the bytes are not UTF-8. Bytes that were cut may end within a character. */
function decode(bytes, isCut = false) {
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes, { stream: isCut });
  } catch {
    return null;
  }
}

// A joiner stays after a visible character that is not ASCII, because Persian, Indic scripts and emoji need it there.
const INVISIBLE = /(?!(?<=[^\p{ASCII}\p{C}])\p{Join_Control})[\p{C}\p{Zl}\p{Zp}]/u;
const BACKSLASH_BEFORE_ESCAPE = /\\(?=x[0-9a-fA-F]{2})/u;
const TO_ESCAPE = new RegExp(`${INVISIBLE.source}|${BACKSLASH_BEFORE_ESCAPE.source}`, 'gu');

/** Escapes invisible characters and what looks like an escape, so that different keys get different texts. */
export function keyText(key) {
  const escapeCharacter = (character) => Array.from(utf8(character), escapeByte).join('');
  const byteText = (byte) => (isPrintable(byte) && byte !== 0x5c ? String.fromCharCode(byte) : escapeByte(byte));
  return decode(key)?.replace(TO_ESCAPE, escapeCharacter) ?? Array.from(key, byteText).join('');
}

/** The inverse of keyText. A backslash that begins no escape stands for itself. */
export function keyBytes(text) {
  const parts = text.split(/\\x([0-9a-fA-F]{2})/); // the parts at odd indexes are the digits of escapes
  return Uint8Array.from(parts.flatMap((part, index) => (index % 2 ? parseInt(part, 16) : [...utf8(part)])));
}

export const keyLink = (db, key) => `#${db ? `db=${db}&` : ''}key=${percentEncode(key)}`;

/** The inverse of keyLink: {db, key}. Null if the link names no key. */
export function linkedKey(link) {
  const [, db = 0, encoded] = link.match(/^#(?:db=(1[0-5]|\d)&)?key=(.+)$/) ?? [];
  return encoded ? { db: Number(db), key: keyBytes(encoded.replace(/%([0-9a-f]{2})/gi, '\\x$1')) } : null;
}

/** Returns {text, isBinary}. The text of a binary value is hexadecimal. */
export function valueText(value, isCut) {
  const text = decode(value, isCut);
  const isBinary = text === null || /(?![\t\r\n])\p{Cc}/u.test(text);
  return { text: isBinary ? Array.from(value, hex).join(' ') : text, isBinary };
}
