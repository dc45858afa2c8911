// The pace of the page's requests.

const PERIOD_MS = 1000;

/** Runs `step` at most once a second, until `signal` aborts. Steps never overlap, and a hidden tab runs none. */
export async function repeat(signal, step) {
  while (!signal.aborted) {
    const period = new Promise((resolve) => setTimeout(resolve, PERIOD_MS));
    if (!document.hidden) await step();
    await period;
  }
}
