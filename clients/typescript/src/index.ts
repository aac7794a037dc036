/** The client of MemQL for any runtime with `fetch`. In Node.js, `open` is added. */

export type { ActiveUser, ActivityCounts, Analytics, AnalyticsOptions, UsedMemory } from "./analytics.js";
export type { Answer, AnswerOptions, AnswerQuery, AnswerSource, Feedback } from "./answers.js";
export type { LessonOptions, Question } from "./context.js";
export type { ContextLine, ExpectedLine, OmittedAlways } from "./context_lines.js";
export { Conversation } from "./conversation.js";
export type { AddOptions, RecapOptions } from "./conversation.js";
export * from "./core/errors.js";
export { StatementError } from "./core/runtime.js";
export type { Json } from "./core/values.js";
export { Database, connect } from "./database.js";
export type { ConnectOptions } from "./database.js";
export type { Document, DocumentChange, DocumentFile, DocumentOptions, Domain } from "./documents.js";
export type { Grant, ShareOptions } from "./grants.js";
export type { Messages } from "./messages.js";
export type { ApiOptions, LiveRows, Row, Rows } from "./queries.js";
export type { Added, Change, Context, Erased, Hit, Item, LaterSentence, Profile } from "./results.js";
export type { CallSettings } from "./database.js";
export type { RetentionPreview, RetentionRule, RetentionTemplate } from "./retention.js";
export { Team } from "./team.js";
export { Tools } from "./tools.js";
export type { CallOptions, Tool, ToolName, ToolOptions } from "./tools.js";
export type {
  Amount,
  AmountOptions,
  Goal,
  GoalPeriod,
  Sentence,
  Status,
  Task,
  Thread,
  WorkOptions,
} from "./tracked_items.js";
export { User } from "./user.js";
export type { Lifetime, Where } from "./variables.js";
