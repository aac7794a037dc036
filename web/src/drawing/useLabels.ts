import { useMemo } from "react";
import { useRead } from "../api/hooks";
import { OwnLabels } from "../api/operations";
import { isOwnKind, kindStyle, PLAIN_KIND } from "../domain/kinds";

/** Colours of a tenant's own labels, for light and dark pages. The blue of memories is not among them. */
const PALETTE = [
  "light-dark(#b0307a, #f291c6)",
  "light-dark(#856a00, #e3c550)",
  "light-dark(#b94a00, #ff9d5c)",
  "light-dark(#1c7a3d, #6fd392)",
  "light-dark(#5a4bd1, #aaa0ff)",
  "light-dark(#00757f, #55d0da)",
  "light-dark(#c02a30, #ff8f8f)",
  "light-dark(#5c7400, #b3d455)",
  "light-dark(#85552f, #d6ab88)",
  "light-dark(#9335b5, #dc9bf5)",
];

/** Return the kinds of the tenant's own nodes, and a function that gives a label its CSS colour on all pages. */
export function useLabels() {
  const { data, isPending } = useRead(OwnLabels, {});
  return useMemo(() => {
    const declared = data?.catalog.kinds.map(({ name }) => name).filter(isOwnKind) ?? [];
    const labels = [...new Set([...declared, ...(data?.catalog.plainNames?.labels ?? [])])].sort();
    const colorOf = (label: string) =>
      PALETTE[labels.indexOf(label) % PALETTE.length] ?? `var(${kindStyle(label).color})`;
    return { ownKinds: [PLAIN_KIND, ...declared], colorOf, isPending };
  }, [data, isPending]);
}
