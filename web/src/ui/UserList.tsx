import { Link } from "@tanstack/react-router";
import type { UserRowFragment } from "../api/operations";
import styles from "./item.module.css";
import { Time } from "./Time";

const counted = (count: number, noun: string) => `${count.toLocaleString()} ${noun}${count === 1 ? "" : "s"}`;

/** Users as links to their pages, with how much is known about each. */
export function UserList({ users }: { users: readonly UserRowFragment[] }) {
  return (
    <ul className={styles.list}>
      {users.map(({ id, name, eventCount, factCount, lastRecordedAt }) => (
        <li key={id} className={styles.row}>
          <Link to="/users" search={{ user: id }} className={styles.link}>
            <span>
              <strong>{name ?? id}</strong> {name && name !== id && id}
            </span>
          </Link>
          <span className={styles.meta}>
            <span>
              {counted(eventCount, "message")}, {counted(factCount, "fact")}
            </span>
            <Time value={lastRecordedAt} />
          </span>
        </li>
      ))}
    </ul>
  );
}
