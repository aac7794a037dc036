/** Return the name of a relation kind for people: `Derived from` for `DERIVED_FROM`. */
export function relationLabel(kind: string): string {
  const words = kind.toLowerCase().replaceAll("_", " ");
  return words.charAt(0).toUpperCase() + words.slice(1);
}
