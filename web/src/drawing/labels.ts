import { PLAIN_KIND } from "../domain/kinds";

/** Return the label by which a node is coloured: its kind, or the first label of a plain node, if it has one. */
export const mainLabel = (kind: string, firstLabel: unknown) =>
  kind !== PLAIN_KIND ? kind : typeof firstLabel === "string" ? firstLabel : "";
