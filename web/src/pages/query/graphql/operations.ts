import {
  getNamedType,
  GraphQLError,
  isLeafType,
  isObjectType,
  Kind,
  parse,
  print,
  type GraphQLSchema,
  type GraphQLType,
  type OperationTypeNode,
} from "graphql";

const MAX_TITLE_LENGTH = 28;

export interface ParsedOperation {
  type: OperationTypeNode;
  /** Undefined if it has none. */
  name: string | undefined;
}

/** Return the first operation of a document, or what is wrong with its syntax. */
export function parseOperation(document: string): ParsedOperation | { problem: string } {
  try {
    const operation = parse(document).definitions.find(({ kind }) => kind === Kind.OPERATION_DEFINITION);
    if (operation?.kind !== Kind.OPERATION_DEFINITION) return { problem: "The text has no operation." };
    return { type: operation.operation, name: operation.name?.value };
  } catch (error) {
    const { message, locations } = error as GraphQLError;
    const line = locations?.[0]?.line;
    return { problem: line ? `Line ${String(line)}: ${message}` : message };
  }
}

/** Return the name of a document's first operation, or else of its first field. It may be unfinished. */
export function operationTitle(document: string): string {
  const code = document.replace(/#.*/g, "");
  const name = /\b(?:query|mutation|subscription)\s+(\w+)/.exec(code.split("{", 1)[0] ?? "");
  const field = /\{\s*(\w+)/.exec(code.replace(/\([^()]*\)/g, ""));
  return (name ?? field)?.[1]?.slice(0, MAX_TITLE_LENGTH) ?? "";
}

/** Return the variables in a text, or undefined if it is no JSON object. */
export function parseVariables(text: string): Record<string, unknown> | undefined {
  if (!text.trim()) return {};
  try {
    const value: unknown = JSON.parse(text);
    return typeof value === "object" && value !== null && !Array.isArray(value)
      ? (value as Record<string, unknown>)
      : undefined;
  } catch {
    return undefined;
  }
}

const EXAMPLE_FIELDS = 4;

/** Return a query for the first list of a tenant's own API; empty if it has none. */
export function suggestOperation(schema: GraphQLSchema): string {
  const fieldsOf = (type: GraphQLType | null | undefined) => {
    const named = getNamedType(type);
    return isObjectType(named) ? Object.values(named.getFields()) : [];
  };
  for (const list of fieldsOf(schema.getQueryType())) {
    const names = fieldsOf(fieldsOf(list.type).find(({ name }) => name === "nodes")?.type)
      .filter(
        ({ name, type, args }) => isLeafType(getNamedType(type)) && !name.startsWith("_") && !args.length,
      )
      .map(({ name }) => name);
    if (names.length)
      return print(
        parse(`{ ${list.name}(first: 5) { nodes { ${names.slice(0, EXAMPLE_FIELDS).join(" ")} } } }`),
      );
  }
  return "";
}
