// Infers the rows of a hall from the labels of its seats.

/** @typedef {{name: string, seats: {label: string, short: string}[]}} Row */

/** Compares as people do: 2 comes before 10. */
export const naturally = new Intl.Collator('en', { numeric: true }).compare;

/** How many seats are drawn at once. */
const PART = 600;

/**
 * Splits a label such as `1A`, `C12`, `Row 10 Seat 3` or `3열 5번` into the row and the seat within it. Any other label
 * goes in an unnamed row.
 * @param {string} label
 */
function split(label) {
  const match = /^(.*\d)[\s-]?([A-Za-z])$/.exec(label) ?? /^(.*?)(\d+)[번석]?$/.exec(label);
  return match ? [match[1].replace(/[\s,./:#_-]*(\bseat|좌석)?[\s#-]*$/i, ''), match[2]] : ['', label];
}

/**
 * Row AA comes after row Z.
 * @param {Row} row
 */
function rank(row) { return row.name.replace(/\b[A-Z]{1,2}$/, letters => letters.length + letters); }

/**
 * Returns the rows in natural order, divided into parts that are small enough to draw and to take in.
 * @param {Iterable<string>} labels
 */
export function layOut(labels) {
  /** @type {Map<string, Row>} */
  const rows = new Map();
  for (const label of labels) {
    const [name, short] = split(label);
    if (!rows.has(name)) rows.set(name, { name, seats: [] });
    rows.get(name)?.seats.push({ label, short });
  }
  /** @type {Row[][]} */
  const parts = [];
  let room = 0;
  for (const row of [...rows.values()].sort((a, b) => naturally(rank(a), rank(b)))) {
    row.seats.sort((a, b) => naturally(a.short, b.short));
    for (let start = 0; start < row.seats.length; start += PART) {
      const seats = row.seats.slice(start, start + PART);
      if (seats.length > room) {
        parts.push([]);
        room = PART;
      }
      parts[parts.length - 1].push({ name: row.name, seats });
      room -= seats.length;
    }
  }
  return parts;
}
