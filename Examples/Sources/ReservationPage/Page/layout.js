// Turns the layout of a hall into parts that can be drawn.
import { layOut } from './labels.js';
import { t } from './words.js';

/** @typedef {{name: string, seats: {seat: string, number: string, position: number}[]}} StoredRow */
/** @typedef {{sections: {name: string, rows: StoredRow[]}[]}} Layout The service's format, best section first. */
/** @typedef {{label: string, short: string, column: number}} Seat Its column counts half seats, so that a row can be centred. */
/** @typedef {{name: string, seats: Seat[], isWrapped: boolean}} Row */
/** @typedef {{name: string, rows: Row[], labels: string[], hasStage: boolean}} Part */

/** How many seats of a section are drawn at once. */
const LARGEST_PART = 2500;
/** A longer row is only a numbering of seats, not a physical row, so it is wrapped like text. */
const LONGEST_ROW = { placed: 120, guessed: 60 };

/**
 * Gives the seats of a section their columns. However many positions an aisle skips, it is one seat wide.
 * @param {StoredRow[]} rows
 * @returns {Row[]}
 */
function place(rows) {
  const positions = [...new Set(rows.flatMap(row => row.seats.map(seat => seat.position)))].sort((a, b) => a - b);
  /** @type {Map<number, number>} */
  const columns = new Map();
  let last = -2;
  for (const [index, position] of positions.entries()) {
    last += index && position - positions[index - 1] > 1 ? 4 : 2;
    columns.set(position, last);
  }
  // Centre the rows if all of them are simply numbered from the left, without gaps.
  const isNumbered = rows.every(({ seats }) => seats.every(({ position }, index) => position === positions[0] + index));
  return rows.map(({ name, seats }) => ({
    name,
    isWrapped: seats.length > LONGEST_ROW.placed,
    seats: seats.map(({ seat, number, position }) => (
      { label: seat, short: number, column: (columns.get(position) ?? 0) + (isNumbered ? positions.length - seats.length : 0) })),
  }));
}

/** @param {Row[]} rows */
function divide(rows) {
  /** @type {Row[][]} */
  const pieces = [];
  let room = 0;
  for (const row of rows) {
    if (row.seats.length > room) {
      pieces.push([]);
      room = LARGEST_PART;
    }
    pieces[pieces.length - 1].push(row);
    room -= row.seats.length;
  }
  return pieces;
}

/** @type {(rows: Row[]) => string[]} */
const labelsOf = rows => rows.flatMap(row => row.seats.map(seat => seat.label));

/**
 * Returns the layout's sections, followed by the seats that are not in the layout.
 * @param {Layout} layout
 * @param {Iterable<string>} labels the seats that are on sale
 * @returns {Part[]}
 */
export function partsOf(layout, labels) {
  const rest = new Set(labels);
  const sections = layout.sections.flatMap(({ name, rows }) => {
    const onSale = place(rows).map(row => ({ ...row, seats: row.seats.filter(({ label }) => rest.delete(label)) }));
    return divide(onSale.filter(row => row.seats.length)).map((rows, _, all) => ({
      name: all.length > 1 ? t.someRows(name, rows[0].name, rows[rows.length - 1].name) : name || t.mainSection,
      rows, labels: labelsOf(rows), hasStage: true,
    }));
  });
  const others = layOut(rest).map(guessed => {
    const rows = guessed.map(({ name, seats }) => ({
      name,
      isWrapped: !name || guessed.length === 1 || seats.length > LONGEST_ROW.guessed,
      seats: seats.map((seat, index) => ({ ...seat, column: 2 * index })),
    }));
    const labels = labelsOf(rows);
    return { name: `${labels[0]} – ${labels[labels.length - 1]}`, rows, labels, hasStage: false };
  });
  return [...sections, ...others];
}

/**
 * The width of a part, in half seats.
 * @param {Part} part
 */
export function widthOf({ rows }) {
  return Math.max(2, ...rows.filter(row => !row.isWrapped).map(({ seats }) => seats[seats.length - 1].column + 2));
}
