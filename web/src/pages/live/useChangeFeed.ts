import { useEffect, useRef, useState } from "react";
import { useSubscription } from "../../api/hooks";
import { ItemChanges, type ItemChangesSubscription } from "../../api/operations";
import { useIsInEach } from "../../api/tenant";
import { EMPTY_FEED, addEntries, releaseHeld, type Feed } from "../../domain/feed";

export type ItemChange = Extract<ItemChangesSubscription["itemChanged"], { __typename: "ItemChanged" }>;

/** A change, or an interruption of the connection, with its length in seconds. */
export type Entry = ItemChange | { __typename: "Interruption"; cursor: string; seconds: number };

/** Milliseconds between two updates of the list. An import sends hundreds of changes in that time. */
const INTERVAL = 150;

/** Receive all changes after a journal position, or those of all partitions from now on. While `isHeld`, new ones are counted and not shown. */
export function useChangeFeed(position: number, isHeld: boolean) {
  const [after] = useState(useIsInEach() ? null : String(position));
  const [feed, setFeed] = useState<Feed<Entry>>(EMPTY_FEED);
  const arrived = useRef<Entry[]>([]);
  const interruptedAt = useRef<number>(undefined);
  const { state, problem } = useSubscription(ItemChanges, { after }, ({ itemChanged }) => {
    if (itemChanged.__typename === "ItemChanged") arrived.current.push(itemChanged);
  });

  useEffect(() => {
    const timer = setInterval(() => {
      const entries = arrived.current;
      arrived.current = [];
      setFeed((old) => addEntries(isHeld ? old : releaseHeld(old), entries, isHeld));
    }, INTERVAL);
    return () => clearInterval(timer);
  }, [isHeld]);

  const wasLive = useRef(false);
  useEffect(() => {
    if (state === "live" && interruptedAt.current) {
      const seconds = Math.max(1, Math.round((Date.now() - interruptedAt.current) / 1000));
      const cursor = `interruption ${interruptedAt.current}`;
      arrived.current.push({ __typename: "Interruption", cursor, seconds });
      interruptedAt.current = undefined;
    } else if (state !== "live" && wasLive.current) interruptedAt.current ??= Date.now();
    wasLive.current ||= state === "live";
  }, [state]);

  return { feed, state, problem, release: () => setFeed(releaseHeld) };
}
