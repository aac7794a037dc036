import { useEffect, useRef, useState } from "react";
import { Button } from "../ui/Button";
import { isOutdated } from "./newVersion";
import styles from "./shell.module.css";
import { text } from "./text";
import { useChangeRefresh } from "./useChangeRefresh";

/** Milliseconds without a connection before the page says so. */
const PATIENCE = 3000;

/** Keeps the data of the page up to date, and says when that isn't possible. */
export function Connection() {
  const { state } = useChangeRefresh();
  const isReplaced = useReplacement(state === "waiting");
  if (isReplaced) return <Ended reason={text.updated} />;
  if (state === "failed") return <Ended reason={text.connectionEnded} />;
  return state === "waiting" && <Interruption />;
}

function Ended({ reason }: { reason: string }) {
  return (
    <p className={styles.past} role="alert">
      {reason}
      <Button emphasis="quiet" onPress={() => location.reload()}>
        {text.reload}
      </Button>
    </p>
  );
}

/** Return whether the server came back from an interruption with another version of this page. */
function useReplacement(isWaiting: boolean): boolean {
  const [isReplaced, setReplaced] = useState(false);
  const mayHaveRestarted = useRef(false);
  useEffect(() => {
    // The server may also stop after it has sent the page, before the first connection.
    const timer = setTimeout(() => (mayHaveRestarted.current = true), isWaiting ? PATIENCE : 0);
    if (!isWaiting && mayHaveRestarted.current) void isOutdated().then(setReplaced);
    return () => clearTimeout(timer);
  }, [isWaiting]);
  return isReplaced;
}

function Interruption() {
  const [isLong, setLong] = useState(false);
  useEffect(() => {
    const timer = setTimeout(() => setLong(true), PATIENCE);
    return () => clearTimeout(timer);
  }, []);
  return (
    isLong && (
      <p className={styles.past} role="status">
        {text.interrupted}
      </p>
    )
  );
}
