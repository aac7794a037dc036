import { Check, RotateCcw } from "lucide-react";
import type { ReactNode } from "react";
import { UserWork, type Status, type UserWorkQuery } from "../../api/operations";
import { usePages } from "../../api/usePages";
import { useCurate } from "../../curation/useCurate";
import { deadlineIn, isKnownZone } from "../../domain/dates";
import { useReadTime } from "../../shell/useReadTime";
import { Badge } from "../../ui/Answer";
import { Button } from "../../ui/Button";
import { Section } from "../../ui/Page";
import { ErrorPanel } from "../../ui/States";
import { Time } from "../../ui/Time";
import { GoalChart } from "./GoalChart";
import { Paging } from "./PagedSection";
import { text } from "./text";
import { TrackedLine } from "./TrackedLine";
import styles from "./users.module.css";

type Node = UserWorkQuery["items"]["nodes"][number];
type WorkItem = Extract<Node, { __typename: "Goal" | "Task" }>;
type Kind = WorkItem["__typename"];

const PAGE_SIZE = 10;
const UNFINISHED: Status[] = ["OPEN", "ACTIVE", "BLOCKED"];
const FINISHED: Status[] = ["DONE", "ABANDONED"];

/** A user's tasks or goals, the soonest due first. The finished ones are folded. */
export function Work({ user, kind }: { user: string; kind: Kind }) {
  const open = useWork(user, kind, false);
  const finished = useWork(user, kind, true);
  const [openCount, finishedCount] = [open.first?.items.totalCount, finished.first?.items.totalCount];
  if (!openCount && !finishedCount && !open.error) return null;
  const toLine = (node: Node): ReactNode =>
    (node.__typename === "Goal" || node.__typename === "Task") && (
      <WorkLine key={node.id} item={node} timeZone={open.first?.timeZone} />
    );
  return (
    <Section title={text.work[kind]}>
      {openCount === 0 ? <p className={styles.note}>{text.noneOpen}</p> : <ul>{open.rows.map(toLine)}</ul>}
      <Paging pages={open} total={openCount} />
      {finishedCount ? (
        <details className={styles.finished}>
          <summary>{text.finished(finishedCount)}</summary>
          <ul>{finished.rows.map(toLine)}</ul>
          <Paging pages={finished} total={finishedCount} />
        </details>
      ) : null}
    </Section>
  );
}

function useWork(user: string, kind: Kind, isFinished: boolean) {
  return usePages(
    UserWork,
    {
      kind,
      where: { owner: { eq: user }, status: { in: isFinished ? FINISHED : UNFINISHED } },
      order: isFinished
        ? [{ field: "RECORDED_AT", direction: "DESC" }]
        : [{ field: "DUE_AT" }, { field: "VALID_FROM" }],
      ...useReadTime(),
    },
    { user, size: PAGE_SIZE, connection: (result) => result.items },
  );
}

function WorkLine({ item, timeZone }: { item: WorkItem; timeZone: string | null | undefined }) {
  const { id, version, status, dueAt } = item;
  const title = item.title ?? id;
  const curate = useCurate();
  const isFinished = status !== null && FINISHED.includes(status);
  const isAppointment = item.__typename === "Task" && item.category === "appointment";
  const change = isFinished ? text.reopen : text.finish;
  const Icon = isFinished ? RotateCcw : Check;
  const write = { correctItem: { id, ifVersion: version, set: { status: isFinished ? "open" : "done" } } };
  return (
    <TrackedLine
      item={item}
      title={title}
      showsDoubts={!isFinished}
      note={
        <>
          {status && status !== "OPEN" && (
            <Badge tone={status === "DONE" ? "good" : "plain"}>{status.toLowerCase()}</Badge>
          )}{" "}
          {isAppointment && <Badge tone="plain">{text.appointment}</Badge>}{" "}
          {dueAt && (
            <>
              {!isAppointment && text.due}{" "}
              {timeZone && isKnownZone(timeZone) ? (
                <time dateTime={dueAt}>{deadlineIn(dueAt, timeZone)}</time>
              ) : (
                <Time value={dueAt} isDeadline />
              )}
            </>
          )}
        </>
      }
      action={
        <Button
          emphasis="quiet"
          aria-label={`${change.action}: ${title}`}
          isPending={curate.isPending}
          onPress={() => curate.mutate({ writes: [write], done: change.done })}
        >
          <Icon size={14} aria-hidden /> {change.action}
        </Button>
      }
    >
      {item.__typename === "Goal" && <GoalChart goal={item} />}
      {curate.error && <ErrorPanel error={curate.error} />}
    </TrackedLine>
  );
}
