/** Why each line is in a context, and why an expected item isn't. */

/** A numbered line of a context. */
export interface ContextLine {
  /** `2` for `[2]`, `P1` for a line of the profile, `S1` for a computed one: a sum, a task or a thread. */
  readonly label: string;
  /** The ID of its item. */
  readonly id: string;
  readonly text: string;
  /** `later`: it was said after the line `origin`. `needed`: that line isn't understood without it. */
  readonly reason: "always" | "match" | "later" | "needed";
  readonly origin: string | null;
  /** What each signal added to the score of its best sentence. The names may change between releases. */
  readonly signals: Readonly<Record<string, number>>;
  /** What its sentences do and are about, such as `health` or `@food`, with their probabilities. */
  readonly sentenceLabels: Readonly<Record<string, number>>;
  /** For a computed line, the MemQL query that gives its sum, list or thread. */
  readonly query: string | null;
  /** The IDs of all items that it is computed from, such as the amounts of a sum. */
  readonly itemIds: readonly string[];
}

/** The `label` of an item's line, or the `reason` why it has none, such as `irrelevant`, `no_space` or `filter`. */
export interface ExpectedLine {
  readonly label: string | null;
  readonly reason: string | null;
  /** The step that has left it out, or some of its sections, such as `document_gate` or `not_requested`. */
  readonly step: string | null;
  /** What that step has done, and what to write to get the item. */
  readonly advice: string | null;
}

export interface ContextLineJson extends Omit<ContextLine, "reason" | "signals" | "sentenceLabels"> {
  readonly reason: string;
  readonly signals: readonly { name: string; share: number }[];
  readonly sentenceLabels: readonly { name: string; probability: number }[];
}

/** Something that should be in every context, and of which one lacks all or a part. */
export interface OmittedAlways {
  readonly kind: "document" | "pin" | "nodes";
  /** The key of the document, the kind of the pinned item, or the type of the nodes. */
  readonly name: string;
  /** That of the document or the pinned item. */
  readonly id: string | null;
  /** Number of the sections or nodes that are missing or cut short. */
  readonly omittedCount: number;
  readonly totalCount: number;
}

export type OmittedAlwaysJson = Omit<OmittedAlways, "kind"> & { readonly kind: string };

export function parseOmittedAlways(entry: OmittedAlwaysJson): OmittedAlways {
  return { ...entry, kind: entry.kind.toLowerCase() as OmittedAlways["kind"] };
}

export type ExpectedLineJson = Readonly<Record<"label" | "omission" | "absence", string | null>> &
  Pick<ExpectedLine, "step" | "advice">;

export function parseLine({ reason, signals, sentenceLabels, ...line }: ContextLineJson): ContextLine {
  return {
    ...line,
    reason: reason.toLowerCase() as ContextLine["reason"],
    signals: Object.fromEntries(signals.map(({ name, share }) => [name, share])),
    sentenceLabels: Object.fromEntries(sentenceLabels.map(({ name, probability }) => [name, probability])),
  };
}

export function parseExpectedLine({
  label,
  omission,
  absence,
  step,
  advice,
}: ExpectedLineJson): ExpectedLine {
  return { label, reason: (omission ?? absence)?.toLowerCase() ?? null, step, advice };
}
