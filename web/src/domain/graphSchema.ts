import { isOwnKind } from "./kinds";

/** The nodes with one label, or the relations of one kind between two labels. Nodes without a label have "". */
export interface SchemaEntry {
  name: string;
  count: number;
  /** The types of the properties, by their names. */
  properties: Readonly<Record<string, string>>;
}
export type SchemaRelation = SchemaEntry & { source: string; target: string };
type RelationPattern = Omit<SchemaRelation, "count" | "properties">;
export interface GraphSchema {
  labels: SchemaEntry[];
  relations: SchemaRelation[];
}

type SchemaRow = [type: string, pattern: string, count: number, properties: SchemaEntry["properties"]];

/** Kinds in which the server keeps its own books. */
const INTERNAL_KINDS = [
  "ConsolidationRun",
  "ModelReading",
  "ModelClaim",
  "SavedQuery",
  "RetentionRule",
  "GrantResponse",
];
const NAME = "(`(?:[^`]|``)*`|[^`)\\]]+)";
const PATTERN = new RegExp(`^\\((?::${NAME})?\\)(?:-\\[:${NAME}\\]->\\((?::${NAME})?\\))?$`);
const MAX_EXAMPLES = 3;
const DEFAULT_LIMIT = 25;

/** Return the schema in the rows of `CALL db.schema()`, own labels first. The rows of several partitions begin with
 * one more column, and repeat patterns. */
export function parseSchema(rows: readonly (readonly unknown[])[]): GraphSchema {
  const schema: GraphSchema = { labels: [], relations: [] };
  const byPattern = new Map(rows.map((row) => [row.at(-4), row.slice(-5) as SchemaRow]));
  for (const [type, pattern, count, properties] of byPattern.values()) {
    const [source = "", name = "", target = ""] = (PATTERN.exec(pattern) ?? []).slice(1).map(unquote);
    if (INTERNAL_KINDS.includes(source) || INTERNAL_KINDS.includes(target)) continue;
    if (type === "node") schema.labels.push({ name: source, count, properties });
    else schema.relations.push({ name, count, properties, source, target });
  }
  const ownEnds = ({ source, target }: SchemaRelation) =>
    Number(isOwnKind(source)) + Number(isOwnKind(target));
  schema.labels.sort((one, other) => Number(isOwnKind(other.name)) - Number(isOwnKind(one.name)));
  schema.relations.sort((one, other) => ownEnds(other) - ownEnds(one) || other.count - one.count);
  return schema;
}

const unquote = (name = "") => (name.startsWith("`") ? name.slice(1, -1).replaceAll("``", "`") : name);

/** Return a label, a kind of relation or a property as a query must write it. */
export const quote = (name: string) =>
  /^[A-Za-z_]\w*$/.test(name) ? name : `\`${name.replaceAll("`", "``")}\``;

const node = (label: string, variable = "") => `(${variable}${label && `:${quote(label)}`})`;

export const matchNodes = (label: string) =>
  `MATCH ${node(label, "n")}${label ? "" : " WHERE labels(n) = []"}`;

export const nodeQuery = (label: string, limit = DEFAULT_LIMIT) =>
  `${matchNodes(label)} RETURN n LIMIT ${String(limit)}`;

export const matchRelations = ({ source, name, target }: RelationPattern) =>
  `MATCH p = ${node(source)}-[r:${quote(name)}]->${node(target)}`;

export const relationQuery = (relation: RelationPattern, limit = DEFAULT_LIMIT) =>
  `${matchRelations(relation)} RETURN p LIMIT ${String(limit)}`;

/** Return queries for a first look at the tenant's own graph, each with its title in a comment. */
export function suggestQueries({ relations }: GraphSchema): string[] {
  // A line break in a name would end the comment.
  const titled = (title: string, query: string) => `// ${title.replace(/\s/g, " ")}\n${query}`;
  const own = relations.filter(
    ({ source, target }) => source && target && (isOwnKind(source) || isOwnKind(target)),
  );
  const paths = own
    .slice(0, MAX_EXAMPLES)
    .map((each) => titled(`${each.source} ${each.name} ${each.target}`, relationQuery(each)));
  const rankings = own
    .slice(0, 1)
    .map(({ source, name, target }) =>
      titled(
        `Which ${target} has most ${name} relations`,
        `MATCH ${node(source)}-[r:${quote(name)}]->${node(target, "n")}\nRETURN n, count(r) AS relations ORDER BY relations DESC LIMIT 10`,
      ),
    );
  return [...paths, ...rankings];
}
