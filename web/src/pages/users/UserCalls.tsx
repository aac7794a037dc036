import { Link } from "@tanstack/react-router";
import { useState } from "react";
import { useRead } from "../../api/hooks";
import { UserCalls, UserLessons } from "../../api/operations";
import { usePages } from "../../api/usePages";
import { CallState } from "../../calls/Call";
import { LineActions } from "../../curation/ItemActions";
import { formatCall } from "../../domain/calls";
import { useReadTime } from "../../shell/useReadTime";
import { CodeText } from "../../ui/CodeText";
import { Time } from "../../ui/Time";
import { PagedSection } from "./PagedSection";
import { text } from "./text";
import { useRights } from "./useRights";
import styles from "./users.module.css";

const PAGE_SIZE = 5;
const MORE_CALLS = 20;

/** The tools that agents have called for a user, the latest call first. */
export function Calls({ user }: { user: string }) {
  const [last, setLast] = useState(PAGE_SIZE);
  const { data, error } = useRead(UserCalls, { user, last, ...useReadTime() }, { user });
  const calls = data?.items.nodes.filter((call) => call.__typename === "AgentCall").reverse() ?? [];
  const total = calls.length && data?.items.totalCount;
  const pages = { error, hasNextPage: (total ?? 0) > last, fetchNextPage: () => setLast(last + MORE_CALLS) };
  return (
    <PagedSection title={text.calls} pages={pages} total={total}>
      <ul>
        {calls.map((call) => (
          <li key={call.id} className={styles.fact}>
            <div>
              <Link to="/item/$id" params={{ id: call.id }}>
                <code>{formatCall(call)}</code>
              </Link>
              <p className={styles.note}>
                <Time value={call.validFrom} /> <CallState call={call} /> {call.error}
              </p>
            </div>
          </li>
        ))}
      </ul>
    </PagedSection>
  );
}

/** What has got a user's agents past the errors of tools. */
export function Lessons({ user }: { user: string }) {
  const { canChange } = useRights(user);
  const pages = usePages(
    UserLessons,
    { user, ...useReadTime() },
    { user, size: PAGE_SIZE, connection: (result) => result.insights },
  );
  return (
    <PagedSection title={text.lessons} pages={pages} total={pages.first?.insights.totalCount}>
      <ul>
        {pages.rows.map((lesson) => (
          <li key={lesson.id} className={styles.fact}>
            <div>
              <Link to="/item/$id" params={{ id: lesson.id }}>
                <CodeText>{lesson.text ?? lesson.id}</CodeText>
              </Link>
              <p className={styles.note}>
                <Time value={lesson.validFrom} />
              </p>
            </div>
            {canChange && <LineActions id={lesson.id} title={lesson.text ?? lesson.id} />}
          </li>
        ))}
      </ul>
    </PagedSection>
  );
}
