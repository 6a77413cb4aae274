// Settings as people write them, with units (7d, 1GiB), turned into the plain numbers that the API takes. The units are
// those of the command line.

const SIZES = { B: 1, kB: 1e3, KB: 1e3, MB: 1e6, GB: 1e9, TB: 1e12, k: 2 ** 10 };
for (const [i, letter] of [..."KMGT"].entries()) SIZES[letter] = SIZES[`${letter}iB`] = 1024 ** (i + 1);

const KINDS = [
  { end: ".bytes", units: SIZES, wanted: "bytes, or a size such as 512MiB or 10GB" },
  {
    end: ".ms",
    units: { ms: 1, s: 1000, m: 60_000, min: 60_000, h: 3_600_000, d: 86_400_000 },
    wanted: "milliseconds, or a length of time such as 30min, 12h or 7d",
  },
];

/** Plain numbers and words stay as they are, for the node to judge. */
export function withoutUnit(key, written) {
  const value = written.trim();
  const kind = KINDS.find(({ end }) => key.endsWith(end));
  if (!kind || !/^\d.*\D$/.test(value)) return value;
  const [, number, unit] = value.match(/^(\d+(?:\.\d+)?) *([a-z]+)$/i) ?? [];
  const plain = Math.round(number * kind.units[unit]);
  if (!Number.isSafeInteger(plain)) throw new Error(`Give ${key} as a number of ${kind.wanted}.`);
  return String(plain);
}
