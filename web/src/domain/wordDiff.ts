import { diffArrays } from "diff";

export interface DiffPart {
  text: string;
  change: "same" | "added" | "removed";
}

/** Changed words up to which the words are compared. Texts that differ more are shown one after the other. */
const MAX_CHANGES = 400;

/** A word or number with the signs inside it, such as `£3,850` or `don't`; a space; or any other character. */
const TOKENS = /[\p{Sc}]?[\p{L}\p{N}]+(?:[.,:'’-][\p{L}\p{N}]+)*|\s+|./gsu;

/** Return the words of two texts in order, each marked as added, removed or the same. */
export function diffWords(before: string, after: string): DiffPart[] {
  const [old, current] = [before.match(TOKENS) ?? [], after.match(TOKENS) ?? []];
  const parts = diffArrays(old, current, { maxEditLength: MAX_CHANGES });
  if (!parts)
    return [
      { text: before, change: "removed" },
      { text: after, change: "added" },
    ];
  return joinChanges(
    parts.map(({ value, added, removed }) => ({
      text: value.join(""),
      change: added ? "added" : removed ? "removed" : "same",
    })),
  );
}

/** Join changes that only spaces separate, so that a replaced phrase is read as a whole, and not word against word. */
function joinChanges(parts: readonly DiffPart[]): DiffPart[] {
  const joined: DiffPart[] = [];
  let [removed, added] = ["", ""];
  const endChange = () => {
    if (removed) joined.push({ text: removed, change: "removed" });
    if (added) joined.push({ text: added, change: "added" });
    [removed, added] = ["", ""];
  };
  for (const [index, part] of parts.entries()) {
    const isBetween = index > 0 && index < parts.length - 1 && !part.text.trim();
    if (part.change === "same" && !isBetween) {
      endChange();
      joined.push(part);
      continue;
    }
    if (part.change !== "added") removed += part.text;
    if (part.change !== "removed") added += part.text;
  }
  endChange();
  return joined;
}
