// The visitor's token. A change of the token reloads the page, which drops all data that was read with the old token.
import { byId, fill } from './dom.js';

const STORAGE_KEY = 'dhtd-token';
// People copy a token together with the rest of its header field.
const HEADER_WORDS = /^(Authorization:\s*)?Bearer\s+/i;
const NOT_A_TOKEN = 'A token is one word of ASCII characters. Paste it as "dhtd make-token" has printed it.';

function storedToken() {
  try {
    return sessionStorage.getItem(STORAGE_KEY);
  } catch {
    return null; // The browser forbids storage. The page still works with a node that needs no token.
  }
}

export const token = storedToken();

export function offerSignOut() {
  byId('sign-out').hidden = !token;
  byId('sign-out').addEventListener('click', () => {
    sessionStorage.removeItem(STORAGE_KEY);
    location.reload();
  });
}

export function askForToken() {
  if (token) sessionStorage.removeItem(STORAGE_KEY);
  byId('sign-out').hidden = true;
  byId('sign-in').hidden = false;
  byId('token').focus();
  byId('sign-in').addEventListener('submit', (event) => {
    event.preventDefault();
    const entered = byId('token').value.trim().replace(HEADER_WORDS, '');
    if (!/^[!-~]+$/.test(entered)) return fill(byId('token-fault'), NOT_A_TOKEN);
    sessionStorage.setItem(STORAGE_KEY, entered);
    location.reload();
  });
}
