/** One change of a journal record. */
export interface RecordedChange {
  action: string;
  id: string | null;
  name: string | null;
}

/** Return the change that a line about a record shows: that of an item if there is one, and not of its stream. */
export function mainChange<Change extends RecordedChange>(changes: readonly Change[]): Change | undefined {
  const isItem = ({ id }: Change) => id !== null && !/^(rel|str)_/.test(id);
  return changes.find(isItem) ?? changes.find(({ id }) => id?.startsWith("str_")) ?? changes[0];
}

const VERBS: Readonly<Record<string, string>> = {
  REMEMBERED: "created",
  LINKED: "created",
  CORRECTED: "changed",
  FORGOTTEN: "removed",
  SUPERSEDED: "replaced",
  ERASED: "erased",
  DECLARED: "declared",
};

/** Return what a record did: `created 3 Product, 2 SUPPLIES; changed 1 Order`. Updates of counts are left out. */
export function describeRecord(
  counts: readonly { action: string; kind: string | null; count: number }[],
): string {
  const parts = new Map<string, string[]>();
  for (const { action, kind, count } of counts) {
    const verb = VERBS[action];
    if (verb) parts.set(verb, [...(parts.get(verb) ?? []), `${count.toLocaleString()} ${kind ?? ""}`.trim()]);
  }
  return [...parts].map(([verb, objects]) => `${verb} ${objects.join(", ")}`).join("; ");
}
