// Polling. A poller runs one call at a time, pauses while the tab is hidden, and slows down when answers are slow, so
// that open consoles add little to the load of a cluster in trouble.

const MIN_PAUSE_MS = 2000;
const MAX_PAUSE_MS = 10_000;
const PAUSE_PER_BUSY_TIME = 4;
const LATE_MS = 10_000;

const pollers = new Set();

/**
 * Runs `task` now and repeatedly. `report` gets each run's Error, or null; and an Error while a run is late. Returns a
 * function that stops it.
 */
export function poll(task, report) {
  let timer;
  let running = false;
  let wantedAgain = false;
  async function run() {
    clearTimeout(timer);
    wantedAgain = running;
    if (running || document.hidden || !pollers.has(run)) return;
    running = true;
    const began = performance.now();
    const late = new Error("The node is slow to answer, so this view may be out of date.");
    const lateTimer = setTimeout(() => pollers.has(run) && report(late), LATE_MS);
    const failure = await task().then(
      () => null,
      (error) => error,
    );
    clearTimeout(lateTimer);
    running = false;
    if (pollers.has(run)) report(failure);
    const pause = Math.max(MIN_PAUSE_MS, PAUSE_PER_BUSY_TIME * (performance.now() - began));
    timer = setTimeout(run, wantedAgain ? 0 : Math.min(pause, MAX_PAUSE_MS));
  }
  pollers.add(run);
  run();
  return () => pollers.delete(run);
}

export const stopAllPolling = () => pollers.clear();

export function refreshNow() {
  for (const run of pollers) run();
}

document.addEventListener("visibilitychange", refreshNow);
