import { Check, RotateCcw } from "lucide-react";
import { useState, type ReactNode } from "react";
import {
  UserWork,
  type ItemFilter,
  type ItemOrder,
  type Status,
  type UserWorkQuery,
} from "../../api/operations";
import { usePages } from "../../api/usePages";
import { useCurate } from "../../curation/useCurate";
import { useReadTime } from "../../shell/useReadTime";
import { Badge } from "../../ui/Answer";
import { Button } from "../../ui/Button";
import { Section } from "../../ui/Page";
import { ErrorPanel } from "../../ui/States";
import { Time } from "../../ui/Time";
import { GoalChart } from "./GoalChart";
import { FoldedList, Paging } from "./PagedSection";
import { text } from "./text";
import { TrackedLine } from "./TrackedLine";
import styles from "./users.module.css";

type Node = UserWorkQuery["items"]["nodes"][number];
type WorkItem = Extract<Node, { __typename: "Goal" | "Task" }>;
type Kind = WorkItem["__typename"];

const PAGE_SIZE = 10;
const UNFINISHED: Status[] = ["OPEN", "ACTIVE", "BLOCKED"];
const FINISHED: Status[] = ["DONE", "ABANDONED"];

const SOONEST: ItemOrder[] = [{ field: "DUE_AT" }, { field: "VALID_FROM" }];

/** A user's tasks or goals, the soonest due first. Past appointments and what is finished are folded. */
export function Work({ user, kind }: { user: string; kind: Kind }) {
  const [openedAt] = useState(() => new Date().toISOString());
  const now = useReadTime().validAt ?? openedAt;
  // A missing value satisfies neither a condition nor its negation.
  const isPast: ItemFilter = {
    category: { eq: "appointment", isNull: false },
    dueAt: { lt: now, isNull: false },
  };
  const open = useWork(user, kind, { status: { in: UNFINISHED }, not: isPast }, SOONEST);
  const past = useWork(user, kind, { status: { in: UNFINISHED }, ...isPast }, [
    { field: "DUE_AT", direction: "DESC" },
  ]);
  const finished = useWork(user, kind, { status: { in: FINISHED } }, [
    { field: "RECORDED_AT", direction: "DESC" },
  ]);
  if (!open.total && !past.total && !finished.total && !open.pages.error) return null;
  const toLine = (node: Node): ReactNode =>
    (node.__typename === "Goal" || node.__typename === "Task") && <WorkLine key={node.id} item={node} />;
  return (
    <Section title={text.work[kind]}>
      {open.total === 0 ? (
        <p className={styles.note}>{text.noneOpen}</p>
      ) : (
        <ul>{open.pages.rows.map(toLine)}</ul>
      )}
      <Paging {...open} />
      <FoldedList summary={text.past} {...past}>
        {past.pages.rows.map(toLine)}
      </FoldedList>
      <FoldedList summary={text.finished} {...finished}>
        {finished.pages.rows.map(toLine)}
      </FoldedList>
    </Section>
  );
}

function useWork(user: string, kind: Kind, filter: ItemFilter, order: ItemOrder[]) {
  const pages = usePages(
    UserWork,
    { kind, where: { ...filter, owner: { eq: user } }, order, ...useReadTime() },
    { user, size: PAGE_SIZE, connection: (result) => result.items },
  );
  return { pages, total: pages.first?.items.totalCount };
}

function WorkLine({ item }: { item: WorkItem }) {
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
              {!isAppointment && text.due} <Time value={dueAt} isDeadline />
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
