import type { ReactNode } from "react";
import type { PlanStepFragment } from "../../../api/operations";
import styles from "./plan.module.css";
import { engines, operators, text } from "./text";

/** From which factor on an estimate counts as wrong. */
const MISJUDGED = 20;

/** Everything that is known about a step, in sentences. */
export function StepDetails({ step }: { step: PlanStepFragment }) {
  const { operator, detail, engine, role, time, visibility, reason, storeCalls } = step;
  const { title, description } = operators[operator] ?? { title: operator, description: "" };
  return (
    <aside className={styles.details} aria-label={text.details}>
      <h3>
        {title} <small>{operator}</small>
      </h3>
      <p>{description}</p>
      {step.filtering === "POST" && <p>{text.postFilter}</p>}
      {isMisjudged(step) && <p>{text.misjudged}</p>}
      <dl>
        {detail && (
          <Detail title={text.does}>
            <code>{detail}</code>
          </Detail>
        )}
        {role && <Detail title={text.role}>{text.roles[role] ?? role}</Detail>}
        {storeCalls.map(({ store, reason, query }) => (
          <Detail key={`${store} ${reason} ${query}`} title={text.reads}>
            {engines[store] ?? store}
            {reason && `: ${reason}`}
            {query && <code className={styles.storeQuery}>{query}</code>}
          </Detail>
        ))}
        {engine && visibility && <Detail title={text.visibility}>{visibility}</Detail>}
        {engine && time && <Detail title={text.at}>{time}</Detail>}
        {reason && <Detail title={text.why}>{reason}</Detail>}
      </dl>
    </aside>
  );
}

function Detail({ title, children }: { title: string; children: ReactNode }) {
  return (
    <div>
      <dt>{title}</dt>
      <dd>{children}</dd>
    </div>
  );
}

function isMisjudged({ rows, estimatedRows }: PlanStepFragment): boolean {
  if (rows === null || estimatedRows === null) return false;
  const factor = (rows + 10) / (estimatedRows + 10);
  return factor > MISJUDGED || factor < 1 / MISJUDGED;
}
