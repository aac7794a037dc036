/** A GraphQL operation with the types of its result and its variables. `codegen.mjs` creates them. */
export interface Operation<Result, Variables> {
  /** Undefined for an operation without a name. */
  name?: string;
  text: string;
  /** The endpoint, if it isn't `graphql`. */
  path?: string;
  /** Never set: it carries the types. */
  types?: (variables: Variables) => Result;
}
