// Numbers, sizes and times as people read them. Each function also takes the API's numbers in strings.

export const UNKNOWN = "–";

const whole = new Intl.NumberFormat("en-US", { maximumFractionDigits: 0 });
const tenths = new Intl.NumberFormat("en-US", { maximumFractionDigits: 1 });

export const count = (value) => (value < 100 ? tenths : whole).format(value);
export const plural = (value, noun) => `${count(value)} ${noun}${Number(value) === 1 ? "" : "s"}`;
export const sum = (items, valueOf) => items.reduce((total, item) => total + Number(valueOf(item)), 0);

const SIZE_UNITS = [
  ["TiB", 2 ** 40],
  ["GiB", 2 ** 30],
  ["MiB", 2 ** 20],
  ["KiB", 2 ** 10],
  ["B", 1],
];
const TIME_UNITS = [
  ["d", 86_400_000],
  ["h", 3_600_000],
  ["min", 60_000],
  ["s", 1000],
];

function inLargestUnit(value, units) {
  const [name, factor] = units.find((unit) => value >= unit[1]) ?? units.at(-1);
  return `${count(value / factor)} ${name}`;
}

export const size = (bytes) => inLargestUnit(bytes, SIZE_UNITS);
export const duration = (ms) => inLargestUnit(ms, TIME_UNITS);

/** For values that are absent or negative when the API does not know them. */
export const ifKnown = (value, format) => (value >= 0 ? format(value) : UNKNOWN);

/** 2031-05-17 14:03:09.250 in the browser's time zone. A producer may write any number, which is shown as it is. */
export function dateTime(ms) {
  const local = new Date(ms - new Date(Number(ms)).getTimezoneOffset() * 60_000);
  return ms < 0 || Number.isNaN(local.getTime()) ? String(ms) : local.toISOString().replace("T", " ").slice(0, -1);
}
