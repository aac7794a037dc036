import type { ScoreSignal } from "../api/operations";

/** What one signal contributed to the score of a hit, as GraphQL returns it. */
export interface ScorePart {
  signal: ScoreSignal;
  raw: number;
  rank: number | null;
  weight: number;
  normalized: number;
  share: number;
}

/** Shares that are shorter than this part of a full bar make no difference that one could see. */
const MIN_LENGTH = 0.05;

/** Return the signals that made a difference for a hit, the strongest first, and what lowered its score last.
 * `fullBar` is the largest share of all hits. */
export function decisiveParts(parts: readonly ScorePart[], fullBar: number): ScorePart[] {
  return parts
    .filter(({ share }) => Math.abs(share) >= MIN_LENGTH * fullBar)
    .sort((one, other) => other.share - one.share);
}

/** Points from which the second hop or `near` has moved a hit. */
const MIN_GRAPH_SHARE = 0.25;

export function isRaisedByGraph(parts: readonly ScorePart[]): boolean {
  return parts.some(
    ({ signal, share }) => (signal === "HOP" || signal === "GRAPH") && share >= MIN_GRAPH_SHARE,
  );
}

/** Return the largest share of any signal in any hit: the length of a full bar. */
export function largestShare(hits: readonly { explanation: { parts: readonly ScorePart[] } }[]): number {
  const shares = hits.flatMap((hit) => hit.explanation.parts.map(({ share }) => Math.abs(share)));
  return Math.max(Number.MIN_VALUE, ...shares);
}

/** Return a rank as `1st`, `2nd`, `3rd`, `4th`. */
export function ordinal(rank: number): string {
  const isTeen = rank % 100 > 10 && rank % 100 < 14;
  return `${rank.toLocaleString()}${(!isTeen && { 1: "st", 2: "nd", 3: "rd" }[rank % 10]) || "th"}`;
}
