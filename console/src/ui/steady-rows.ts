// Keeps rows in their places while the pointer is over a table.

export interface SteadyRows<Row> {
  rows: Row[];
  /** Keys of rows that no longer exist, and stay only to hold their place. */
  gone: ReadonlySet<string>;
  /** How many new rows would have pushed others down. */
  withheld: number;
}

/** The held rows with their current values, then the new rows that come after all of them. */
export function steadyRows<Row>(held: Row[] | undefined, current: Row[], keyOf: (row: Row) => string): SteadyRows<Row> {
  if (!held || held === current) return { rows: current, gone: new Set(), withheld: 0 };
  const heldKeys = new Set(held.map(keyOf));
  const byKey = new Map(current.map((row) => [keyOf(row), row]));
  const end = current.findLastIndex((row) => heldKeys.has(keyOf(row))) + 1;
  return {
    rows: [...held.map((row) => byKey.get(keyOf(row)) ?? row), ...current.slice(end)],
    gone: new Set([...heldKeys].filter((key) => !byKey.has(key))),
    withheld: current.slice(0, end).filter((row) => !heldKeys.has(keyOf(row))).length,
  };
}
