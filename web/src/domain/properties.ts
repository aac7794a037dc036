import type { PropertyType } from "../api/operations";

/** A property of a kind, as the catalog has it. */
export interface Property {
  name: string;
  type: PropertyType;
}

/** Return a value of a property as the text of an input. A list has a value on each line. */
export function formatProperty(value: unknown): string {
  if (value === null || value === undefined) return "";
  if (Array.isArray(value)) return value.map(String).join("\n");
  if (typeof value === "object") return JSON.stringify(value, null, 2);
  return String(value);
}

/** Return the value of a property for the text of an input; null if it is empty.
 *
 * The server checks the value. What can't be read as the type is sent as text, so that the error names it. */
export function parseProperty(type: PropertyType, text: string): unknown {
  const value = text.trim();
  if (!value) return null;
  if (type.endsWith("_LIST")) {
    const itemType = type.slice(0, -"_LIST".length) as PropertyType;
    return value
      .split("\n")
      .filter(Boolean)
      .map((line) => parseProperty(itemType, line));
  }
  switch (type) {
    case "INTEGER":
    case "FLOAT":
      return Number.isNaN(Number(value)) ? value : Number(value);
    case "BOOLEAN":
      return value === "true" ? true : value === "false" ? false : value;
    case "MAP":
    case "ANY":
      try {
        return JSON.parse(value);
      } catch {
        return value;
      }
    default:
      return text;
  }
}

/** Return the type as which a value is edited; undefined for a list, and for a time, which JSON would turn into text. */
export function inferType(value: unknown): PropertyType | undefined {
  if (typeof value === "string")
    return /^(\d{4}-\d\d-|\d\d:\d\d|PT?-?\d+[YMWDHS.])/.test(value) ? undefined : "STRING";
  return typeof value === "number" ? "FLOAT" : typeof value === "boolean" ? "BOOLEAN" : undefined;
}

/** Return whether a property is edited in several lines. */
export function isMultiline({ type }: Property): boolean {
  return type.endsWith("_LIST") || type === "MAP" || type === "ANY";
}

/** Return the changed properties as `correctItem` takes them: those whose text differs from that of the item. */
export function changedProperties(
  properties: readonly Property[],
  before: Readonly<Record<string, unknown>>,
  texts: Readonly<Record<string, string>>,
): Record<string, unknown> {
  const changes = properties
    .filter(({ name }) => name in texts && texts[name] !== formatProperty(before[name]))
    .map(({ name, type }) => [name, parseProperty(type, texts[name] ?? "")]);
  return Object.fromEntries(changes) as Record<string, unknown>;
}

/** Return the name of a property for people: `Due at` for `due_at` and for `dueAt`. */
export function propertyLabel(name: string): string {
  const words = name
    .replaceAll("_", " ")
    .replaceAll(/(?<=[a-z])[A-Z](?=[a-z])/g, (first) => ` ${first.toLowerCase()}`);
  return words.charAt(0).toUpperCase() + words.slice(1);
}

/** Return the names that any of these items or relations has among its properties, in the order of their first use. */
export function propertyNames(owners: readonly { properties: unknown }[]): string[] {
  const names = new Set(owners.flatMap(({ properties }) => Object.keys(properties as object)));
  return [...names].filter((name) => name !== "external_key" && name !== "metadata");
}
