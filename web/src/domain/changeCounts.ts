/** How many items or relations of a kind are changed in the same way, as previews have it. */
export interface ChangeCount {
  action: string;
  kind: string;
  count: number;
}

const NOUNS: Readonly<Record<string, readonly [one: string, many: string]>> = {
  Entity: ["entity", "entities"],
  Memory: ["memory", "memories"],
  MENTIONS: ["mention", "mentions"],
  DERIVED_FROM: ["link to a source", "links to sources"],
  SIMILAR_TO: ["link to a similar item", "links to similar items"],
};
const VERBS: Readonly<Record<string, readonly [one: string, many: string]>> = {
  REMEMBERED: ["is created", "are created"],
  LINKED: ["is created", "are created"],
  CORRECTED: ["changes", "change"],
  SUPERSEDED: ["ends", "end"],
  FORGOTTEN: ["is forgotten", "are forgotten"],
  ERASED: ["is erased", "are erased"],
  REDUCED: ["loses what only this said", "lose what only this said"],
  RETAINED: ["stays, but may repeat it", "stay, but may repeat it"],
  moved: ["moves", "move"],
};
/** Changes that every reader expects, since the action is named after them. */
const IMPLIED = new Set(["LINKED SUPERSEDES", "CORRECTED Proposal"]);
/** An accepted proposal replaces the tracked item of its sentence, which is no move. */
const REPLACED_KINDS = new Set(["Task", "Goal"]);

/** Return a number of items or relations with their kind in words: `3 memories`. */
export function countNoun(kind: string, count: number): string {
  const isRelation = kind === kind.toUpperCase();
  const [one, many] =
    NOUNS[kind] ?? (isRelation ? [`${kind} link`, `${kind} links`] : [nameOf(kind), `${nameOf(kind)}s`]);
  return `${count.toLocaleString()} ${count === 1 ? one : many}`;
}

function nameOf(kind: string): string {
  return kind.replaceAll(/(?<=[a-z])(?=[A-Z])/g, " ").toLowerCase();
}

/** Return the changes in words. What is forgotten in one place and created in another moves. */
export function describeCounts(counts: readonly ChangeCount[]): string[] {
  const countOf = (kind: string, ...actions: string[]) =>
    counts.find((each) => each.kind === kind && actions.includes(each.action))?.count ?? 0;
  const movedKinds = new Map<string, number>();
  for (const { kind } of counts) {
    const moved = Math.min(countOf(kind, "FORGOTTEN"), countOf(kind, "REMEMBERED", "LINKED"));
    if (moved && !REPLACED_KINDS.has(kind)) movedKinds.set(kind, moved);
  }
  const rest = counts
    .filter(({ action, kind }) => !IMPLIED.has(`${action} ${kind}`))
    .map(({ action, kind, count }) => {
      const isMoved = ["FORGOTTEN", "REMEMBERED", "LINKED"].includes(action);
      return { action, kind, count: isMoved ? count - (movedKinds.get(kind) ?? 0) : count };
    })
    .filter(({ count }) => count > 0);
  const moved = [...movedKinds].map(([kind, count]) => ({ action: "moved", kind, count }));
  return [...moved, ...rest].map(({ action, kind, count }) => {
    const [one, many] = VERBS[action] ?? [action.toLowerCase(), action.toLowerCase()];
    return `${countNoun(kind, count)} ${count === 1 ? one : many}`;
  });
}
