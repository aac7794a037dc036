/** Tools with which a language model uses the memory of one user, or the operations of a service. */

import type { Connection } from "./connection.js";
import { operations } from "./operations.js";
import {
  BadCallError,
  describeContext,
  describeOwnRefusal,
  describeRefusal,
  describeRows,
  isMistake,
  parseArguments,
  readArguments,
} from "./tool_calls.js";
import type { ContextForModel, TableForModel, ToolSchema } from "./tool_calls.js";
import {
  MAX_NAME_CHARACTERS,
  NO_TYPES_NOTE,
  TOOLS,
  TYPES_NOTE,
  TYPES_TOOL,
  TYPES_TOOL_NAME,
} from "./tool_definitions.js";
import { toFilter, toParameters } from "./variables.js";
import type { Where } from "./variables.js";

export type ToolName = keyof typeof TOOLS;

export interface ToolOptions {
  /**
   * The tools to offer. Default: the fields with `@tool`, and for a user all built-in ones but `pin`. `describe_types`
   * accompanies `query`.
   */
  readonly names?: readonly (ToolName | (string & {}))[];
  /** What their names begin with, such as "memory_". Default: nothing. */
  readonly prefix?: string;
  /** Is recorded with what the model remembers. */
  readonly metadata?: Readonly<Record<string, unknown>>;
  /** Conditions for the hits of `search`. The other tools have no filter. */
  readonly where?: Where;
}

export interface CallOptions {
  /**
   * A call that is repeated with its key writes nothing more, and returns the first result. Another call with that key
   * throws `ConflictError`, so don't use the model's ID of a call alone: models repeat these.
   */
  readonly idempotencyKey?: string | undefined;
}

/** What a language model is told about one of a user's tools. */
export interface Tool {
  readonly name: string;
  readonly description: string;
  /** The JSON Schema of its arguments. */
  readonly parameters: ToolSchema;
}

/** A field with `@tool` in the tenant's types. */
type OwnTool = Tool & { readonly writes: boolean };

/** The built-in tool for the types, whose name a field with `@tool` may have too. */
const DESCRIBE_TYPES = Symbol(TYPES_TOOL_NAME);

type Action = ToolName | OwnTool | typeof DESCRIBE_TYPES;

const DEFAULT_NAMES = Object.keys(TOOLS).filter((name) => name !== "pin");

/** The tools of one user or one key, which no argument can change. Iterate to get each `Tool`. */
export class Tools {
  private ownTools: readonly OwnTool[] | undefined;
  private hasTypes: boolean | undefined;

  constructor(
    private readonly connection: Connection,
    private readonly options: ToolOptions,
  ) {}

  /**
   * Adds the fields with `@tool` that the user may call now, and offers `describe_types` only if there are types. Returns
   * these tools.
   */
  async load(): Promise<this> {
    this.hasTypes = (await this.fetchSummary()) !== "";
    this.ownTools = await this.connection.execute<OwnTool[]>(operations.ownTools, {});
    this.select();
    return this;
  }

  private fetchSummary(): Promise<string> {
    return this.connection.execute<string>(operations.typeSummary, {});
  }

  /** Returns the tools by their names with the prefix. Throws if `names` has an unknown one, or one is too long. */
  private select(): Map<string, Action> {
    const all = new Map<string, Action>([[TYPES_TOOL_NAME, DESCRIBE_TYPES]]);
    for (const name of Object.keys(TOOLS)) all.set(name, name as ToolName);
    for (const tool of this.ownTools ?? []) all.set(tool.name, tool);

    const known = [...all.keys()];
    const ownNames = (this.ownTools ?? []).map(({ name }) => name);
    const { names = [...DEFAULT_NAMES, ...ownNames], prefix = "" } = this.options;
    const selected = new Map<string, Action>();
    for (const name of [names].flat()) {
      const action = all.get(name);
      if (!action) {
        const hint = "a field with `@tool` needs a user who may call it, and `await tools.load()`";
        throw new TypeError(`there is no tool "${name}"; \`names\` are among ${known.join(", ")}; ${hint}`);
      }
      selected.set(prefix + name, action);
    }

    const actions = new Set(selected.values());
    const needsTypes = actions.has("query") || (this.hasTypes && actions.has("search"));
    if (needsTypes && !actions.has(DESCRIBE_TYPES)) {
      // It gives way to an application's tools, which may be older.
      let name = prefix + TYPES_TOOL_NAME;
      for (let number = 2; selected.has(name); number++) name = `${prefix}${TYPES_TOOL_NAME}_${number}`;
      selected.set(name, DESCRIBE_TYPES);
    }

    for (const name of selected.keys()) checkLength(name);
    return selected;
  }

  private needsLoad(calledName: string): boolean {
    if (this.ownTools) return false;
    const { names } = this.options;
    if (names) return [names].flat().some((name) => !Object.hasOwn(TOOLS, name));
    return typeof this.select().get(calledName) !== "string";
  }

  *[Symbol.iterator](): Iterator<Tool> {
    // It can still be called: a model may have got its definition before.
    const hidesTypesTool = this.hasTypes === false && ![this.options.names].flat().includes(TYPES_TOOL_NAME);
    for (const [name, action] of this.select()) {
      if (action === DESCRIBE_TYPES && hidesTypesTool) continue;
      const { description, parameters } = findDefinition(action);
      yield { name, description, parameters: structuredClone(parameters) as ToolSchema };
    }
  }

  /** Returns whether the tool `name` is one of MemQL's own, and no field with `@tool`. */
  isBuiltIn(name: string): boolean {
    const action = this.needsLoad(name) ? undefined : this.select().get(name);
    return typeof action === "string" || action === DESCRIBE_TYPES;
  }

  /** Returns the value of `tools` in a request to an `api`; "openai" is that of chat completions. */
  definitions(api: "openai" | "openai_responses" | "anthropic" = "openai"): object[] {
    return [...this].map(({ parameters, ...named }) => {
      if (api === "openai") return { type: "function", function: { ...named, parameters } };
      // Its default, the strict mode, allows no optional arguments.
      if (api === "openai_responses") return { type: "function", ...named, parameters, strict: false };
      if (api === "anthropic") return { ...named, input_schema: parameters };
      throw new TypeError(
        `\`api\` is "openai", "openai_responses" or "anthropic", not ${JSON.stringify(api)}`,
      );
    });
  }

  /**
   * Runs the tool `name` with the model's `input`, an object or its JSON, and returns the text for the model. After a
   * mistake of the model, that begins with "Error" and says what to do. Only failures of the server, the connection and
   * the credentials are thrown.
   */
  async call(name: string, input?: unknown, options: CallOptions = {}): Promise<string> {
    this.connection.checkOptions("call", options, ["idempotencyKey"]);
    const { idempotencyKey } = options;
    if (this.needsLoad(name)) await this.load();
    const actions = this.select();
    try {
      const action = actions.get(name);
      if (!action) {
        const names = [...actions.keys()].join(", ");
        throw new BadCallError(`there is no tool \`${name.slice(0, 80)}\`; use one of ${names}`);
      }
      if (action === DESCRIBE_TYPES) return await this.describeTypes(input);
      if (typeof action !== "string") return JSON.stringify(await this.runOwn(action, input, idempotencyKey));
      const { parameters, synonyms } = TOOLS[action];
      const values = readArguments(parameters as ToolSchema, synonyms, input);
      const result = await this[action]({ ...values, idempotencyKey });
      return typeof result === "string" ? result : JSON.stringify(result);
    } catch (error) {
      if (error instanceof BadCallError) return `Error, nothing was done: ${error.message}`;
      if (!isMistake(error)) throw error;
      return `Error, nothing was done: ${describeRefusal(error)}`;
    }
  }

  private async describeTypes(input: unknown): Promise<string> {
    readArguments(TYPES_TOOL.parameters as ToolSchema, {}, input);
    const summary = await this.fetchSummary();
    return summary ? `${TYPES_NOTE}\n${summary}` : NO_TYPES_NOTE;
  }

  private async runOwn(tool: OwnTool, input: unknown, idempotencyKey: string | undefined): Promise<object> {
    const { name, parameters, writes } = tool;
    const fields = { name, arguments: parseArguments(parameters, input) };
    try {
      if (!writes) return await this.connection.read<object>(operations.toolOutput, fields);
      const payload = await this.connection.execute<{ output: object }>(operations.callTool, {
        input: { ...fields, idempotencyKey },
      });
      return payload.output;
    } catch (error) {
      throw isMistake(error) ? new BadCallError(describeOwnRefusal(error)) : error;
    }
  }

  private async search({ text, max_tokens, kinds, min_relevance, profile }: Record<string, unknown>) {
    const { where } = this.options;
    const filter = where && toFilter(where);
    const input = { text, kinds, minRelevance: min_relevance, where: filter, includeNodes: true };
    const variables = { input, maxTokens: max_tokens, profile, now: new Date().toISOString() };
    const context = await this.connection.readFiltered<ContextForModel>(
      operations.contextForModel,
      variables,
    );
    return describeContext(context);
  }

  private async remember({ text, sources = [], importance, idempotencyKey }: Record<string, unknown>) {
    const links = (sources as string[]).map((id) => ({ kind: "DERIVED_FROM", target: { id } }));
    const input = { text, importance, links, metadata: this.options.metadata, idempotencyKey };
    const { item } = await this.connection.execute<{ item: { id: string } }>(operations.remember, { input });
    return { memory: { id: item.id } };
  }

  private async forget({ item: id, reason, idempotencyKey }: Record<string, unknown>) {
    type Receipt = { item: object | null };
    const { item } = await this.connection.execute<Receipt>(operations.forgetWithRepeats, {
      input: { id, reason, idempotencyKey },
    });
    return { forgotten: id, ...item };
  }

  private async pin({ item: id, pinned }: Record<string, unknown>) {
    await this.connection.execute(operations.pin, { input: { id, pinned } });
    return { id, pinned };
  }

  private async tasks({ status, limit }: Record<string, unknown>) {
    const variables = { status: (status as string | undefined)?.toUpperCase(), first: limit };
    const agenda = await this.connection.read<{ entries: object[]; totalCount: number }>(
      operations.agenda,
      variables,
    );
    const tasks = agenda.entries.map((entry) =>
      Object.fromEntries(Object.entries(entry).filter(([, value]) => value !== null)),
    );
    return { tasks, total_count: agenda.totalCount };
  }

  /** The field `memql` refuses any statement that writes. */
  private async query({ memql, parameters = {} }: Record<string, unknown>) {
    const variables = { query: memql, params: toParameters(parameters as Record<string, unknown>) };
    const table = await this.connection.read<TableForModel>(operations.queryForModel, variables);
    const grants = await this.connection.execute<{ totalCount: number }>(operations.receivedGrants, {});
    return describeRows(table, grants.totalCount);
  }
}

function findDefinition(action: Action): { description: string; parameters: object } {
  if (action === DESCRIBE_TYPES) return TYPES_TOOL;
  return typeof action === "string" ? TOOLS[action] : action;
}

function checkLength(name: string): void {
  if (name.length <= MAX_NAME_CHARACTERS) return;
  throw new TypeError(
    `the tool name "${name}" has ${name.length} characters, and models take at most ${MAX_NAME_CHARACTERS}; ` +
      "shorten the `prefix` or the name, or leave the tool out of `names`",
  );
}
