import { KINDS, PLAIN_KIND } from "../domain/kinds";

/** Return whether a label or kind is the tenant's own, however it was declared. */
export const isOwn = (name: string) =>
  name === PLAIN_KIND || !(Object.hasOwn(KINDS, name) || name === "ModelReading");

/** Return the label by which a node is coloured: its kind, or the first label of a plain node, if it has one. */
export const mainLabel = (kind: string, firstLabel: unknown) =>
  kind !== PLAIN_KIND ? kind : typeof firstLabel === "string" ? firstLabel : "";
