import { useState } from "react";
import { EventCalls, type StreamEventFragment } from "../api/operations";
import { usePages } from "../api/usePages";
import { useReadTime } from "../shell/useReadTime";
import { Button, ToggleButton } from "../ui/Button";
import { ErrorPanel } from "../ui/States";
import { Call } from "./Call";
import styles from "./calls.module.css";
import { text } from "./text";

/** A longer run of calls is folded to its first ones. */
const MAX_UNFOLDED_CALLS = 8;
const FOLDED_CALLS = 3;
const PAGE_SIZE = 100;

interface CallGroupProps {
  /** Consecutive events that make or answer calls. */
  events: readonly StreamEventFragment[];
  /** The event at which the page was opened. */
  currentEvent?: string;
}

/** The calls that an agent has made in a row. */
export function CallGroup({ events, currentEvent }: CallGroupProps) {
  const hasCurrent = events.some(({ id }) => id === currentEvent);
  const [shown, setShown] = useState<"first" | "failed" | "all">(hasCurrent ? "all" : "first");
  const total = events.reduce((sum, event) => sum + event.made.totalCount, 0);
  const failed = events.reduce((sum, event) => sum + event.failed.totalCount, 0);
  const isLong = total > MAX_UNFOLDED_CALLS;
  const firstCalls = events.flatMap((event) => event.made.nodes).slice(0, FOLDED_CALLS);
  return (
    <div className={styles.group}>
      {isLong && (
        <p className={styles.toolbar}>
          <span>{[text.calls(total), failed && text.failures(failed)].filter(Boolean).join(", ")}</span>
          {(["all", "failed"] as const).map(
            (choice) =>
              (choice === "all" || failed > 0) && (
                <ToggleButton
                  key={choice}
                  isSelected={shown === choice}
                  onChange={(isSelected) => setShown(isSelected ? choice : "first")}
                >
                  {choice === "all" ? text.showAll : text.showFailed}
                </ToggleButton>
              ),
          )}
        </p>
      )}
      <ol className={styles.calls}>
        {isLong && shown === "first"
          ? firstCalls.map((call) => <Call key={call.id} call={call} />)
          : events
              .filter((event) => (shown === "failed" ? event.failed : event.made).totalCount > 0)
              .map((event) => (
                <MadeCalls
                  key={event.id}
                  event={event}
                  onlyFailed={shown === "failed"}
                  currentEvent={currentEvent}
                />
              ))}
      </ol>
    </div>
  );
}

interface MadeCallsProps {
  event: StreamEventFragment;
  onlyFailed: boolean;
  currentEvent?: string;
}

/** The calls of one event. It comes with its first ones, and more are read if it has them. */
function MadeCalls({ event, onlyFailed, currentEvent }: MadeCallsProps) {
  const isComplete = event.made.nodes.length === event.made.totalCount;
  const where = onlyFailed ? { properties: [{ name: "failed", boolean: { eq: true } }] } : null;
  const pages = usePages(
    EventCalls,
    { event: event.id, where, ...useReadTime() },
    { connection: (result) => result.event?.calls, size: PAGE_SIZE, isEnabled: !isComplete },
  );
  const calls = (pages.first ? pages.rows : event.made.nodes).filter(
    (call) => call.failed === true || !onlyFailed,
  );
  return (
    <>
      {calls.map((call) => (
        <Call
          key={call.id}
          call={call}
          isCurrent={[call.callEvent, call.resultEvent].some((each) => each && each.id === currentEvent)}
        />
      ))}
      {pages.error && (
        <li>
          <ErrorPanel error={pages.error} onRetry={() => void pages.refetch()} />
        </li>
      )}
      {pages.hasNextPage && (
        <li>
          <Button isPending={pages.isFetchingNextPage} onPress={() => void pages.fetchNextPage()}>
            {text.showMore((onlyFailed ? event.failed : event.made).totalCount)}
          </Button>
        </li>
      )}
    </>
  );
}
