/** Converts the arguments of the client, such as `where`, to variables of GraphQL. */

import type { Variables } from "./core/protocol.js";

/** Conditions that must all hold, such as `{ "metadata.project": "kiln", importance: { gte: 0.5 } }`. */
export type Where = Readonly<Record<string, unknown>>;

/** The time at which something expires, or how long it lasts from now. */
export type Lifetime = Date | { readonly seconds: number };

/** Returns the `ItemFilter` for these conditions. The server reports unknown names and operators. */
export function toFilter(where: Where): Variables {
  const filter: Variables = {};
  const metadata: object[] = [];
  for (const [name, value] of Object.entries(where)) {
    // Such as a project that a request has left out. To ignore the condition would show the other projects.
    if (value === undefined)
      throw new TypeError(`where["${name}"] is undefined; pass a value, or leave it out`);
    if (name === "and" || name === "or") filter[name] = (value as Where[]).map(toFilter);
    else if (name === "not") filter[name] = toFilter(value as Where);
    else if (name === "conversation") filter["stream"] = { key: value };
    else if (name.startsWith("metadata."))
      metadata.push({ path: name.split(".").slice(1), ...toCondition(value) });
    else if (name === "metadata" && isObject(value)) {
      metadata.push(...Object.entries(value).map(([key, each]) => ({ path: [key], ...toCondition(each) })));
    } else if ((name === "tags" || name === "labels") && !isObject(value))
      filter[name] = { hasAll: [value].flat() };
    else filter[name === "key" ? "externalKey" : name] = toCondition(value);
  }
  return metadata.length > 0 ? { ...filter, metadata } : filter;
}

function toCondition(value: unknown): object {
  if (value === null) return { isNull: true };
  return isObject(value) ? value : { [Array.isArray(value) ? "in" : "eq"]: value };
}

export function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === "object" && value !== null && !Array.isArray(value) && !(value instanceof Date);
}

/** Throws for a value such as the text "false", which would count as true. */
export function checkBoolean(value: unknown, place: string): boolean {
  if (typeof value !== "boolean")
    throw new TypeError(`${place} is ${JSON.stringify(value)}; pass true or false`);
  return value;
}

export function toExpiry(lifetime: Lifetime | undefined): string | undefined {
  if (lifetime === undefined) return undefined;
  // Unlike `toJSON`, `toISOString` throws for an invalid date.
  return (lifetime instanceof Date ? lifetime : new Date(Date.now() + lifetime.seconds * 1000)).toISOString();
}

/** Returns JSON in ASCII, in which any character is valid text. Bytes are in Base64. */
export function toPayload(value: unknown): string {
  const json = JSON.stringify(value, function (this: Record<string, unknown>, name, each: unknown) {
    const original = this[name]; // `each` is the result of `toJSON`, which a Buffer has.
    if (original instanceof Uint8Array)
      return btoa(Array.from(original, (byte) => String.fromCharCode(byte)).join(""));
    return typeof each === "bigint" ? String(each) : each;
  });
  return json.replace(
    /[\x7f-\uffff]/g,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
}

/** Returns the variables of an operation with further ones, which belong to its `input` if it has one. */
export function addArguments(variables: Variables, added: Variables): Variables {
  const { input } = variables;
  return isObject(input) ? { ...variables, input: { ...input, ...added } } : { ...variables, ...added };
}

/**
 * Returns the parameters of a statement, with the places of their `Date`s under `$types`. These are beside the values,
 * so that no object of a user can pass for a time.
 */
export function toParameters(params: object): object {
  return isObject(params) && !hasOwnJson(params) ? { ...params, $types: findTypes(params) } : params;
}

function findTypes(value: unknown): string | object | undefined {
  if (value instanceof Date) return Number.isNaN(value.getTime()) ? undefined : "datetime";
  if (typeof value !== "object" || value === null || hasOwnJson(value)) return undefined;
  const types = Object.entries(value)
    .map(([key, member]) => [key, findTypes(member)] as const)
    .filter(([, type]) => type !== undefined);
  return types.length > 0 ? Object.fromEntries(types) : undefined;
}

function hasOwnJson(value: object): boolean {
  return "toJSON" in value && typeof value.toJSON === "function";
}
