import { Link } from "@tanstack/react-router";
import type { ShownItemFragment } from "../../api/operations";
import { CallState, Value, Writes } from "../../calls/Call";
import { isLong } from "../../domain/calls";
import { Section } from "../../ui/Page";
import styles from "./item.module.css";
import { text } from "./text";
import { Turn } from "./Turn";

/** A call of a tool: why it was made, its arguments, its result, and what it has changed. */
export function CallDetails({ call }: { call: Extract<ShownItemFragment, { __typename: "AgentCall" }> }) {
  const { stream, askedBy, callEvent, resultEvent, callResult } = call;
  const linkTo = (event: { id: string } | null) =>
    event && (
      <Link to="/item/$id" params={{ id: event.id }}>
        {text.itsEvent}
      </Link>
    );
  return (
    <>
      {stream && (
        <Section
          title={askedBy ? text.madeFor : text.madeUnasked}
          actions={
            <Link to="/item/$id" params={{ id: stream.id }} search={{ event: callEvent?.id }}>
              {text.inConversation}
            </Link>
          }
        >
          {askedBy && (
            <ol className={styles.turns}>
              <Turn turn={askedBy} />
            </ol>
          )}
        </Section>
      )}
      <Section title={text.arguments} actions={linkTo(callEvent)}>
        <Value value={call.arguments ?? ""} />
      </Section>
      <Section title={text.result} actions={linkTo(resultEvent)}>
        {call.failed !== false && (
          <p>
            <CallState call={call} /> {callResult && isLong(callResult) && call.error}
          </p>
        )}
        {callResult !== null && (
          <>
            <Value value={callResult} />
            <p className={styles.muted}>{text.resultHint}</p>
          </>
        )}
      </Section>
      {call.writes.length > 0 && (
        <Section title={text.wrote}>
          <Writes writes={call.writes} />
        </Section>
      )}
    </>
  );
}
