import { useLocation, useNavigate, useSearch } from "@tanstack/react-router";
import { useState, type FormEvent, type ReactNode } from "react";
import { inPartition, TenantContext, useTenant } from "../api/tenant";
import { Button } from "../ui/Button";
import { Select, TextField } from "../ui/Field";
import styles from "./shell.module.css";
import { text } from "./text";
import { useReadTime } from "./useReadTime";

/** The pages with a choice. Those that can also cover each partition have a text for that. */
const PAGES: Record<string, string | undefined> = {
  "/ask": undefined,
  "/graph": undefined,
  "/changes": undefined,
  "/query": text.eachPartition,
  "/audit": text.allPartitions,
  "/live": text.allPartitions,
};
/** Pages that never read the past, and so need no journal for a position. */
const TIMELESS_PAGES = ["/operate", "/import", "/cluster", "/types"];
const USER = "user:";

/** Let an administrator choose which of `count` partitions the page shows. */
export function PartitionChoice({ count, children }: { count: number; children: ReactNode }) {
  const tenant = useTenant();
  const path = useLocation({ select: ({ pathname }) => pathname });
  const search = useSearch({ strict: false });
  const hasPosition = "position" in (useReadTime().asOf ?? {});
  if (!count || !(path in PAGES || (hasPosition && !TIMELESS_PAGES.includes(path)))) return children;
  // The queries of a user run in their own partition.
  if (path === "/query" && search.runAs) return children;

  const options: Record<string, string> = { home: text.homePartition };
  if (PAGES[path] && !hasPosition) options.each = PAGES[path];
  for (let number = 0; number < count; number++) options[number] = text.partitionNumber(number);
  const chosen = (path === "/graph" && search.user ? USER + search.user : search.partition) ?? "";
  if (chosen.startsWith(USER)) options[chosen] = text.partitionOf(chosen.slice(USER.length));
  const partition = Object.hasOwn(options, chosen) ? chosen : options.each ? "each" : "home";
  return (
    <TenantContext key={partition} value={inPartition(tenant, partition)}>
      <PartitionBar options={options} partition={partition} isGraph={path === "/graph"} />
      {children}
    </TenantContext>
  );
}

function PartitionBar(props: { options: Record<string, string>; partition: string; isGraph: boolean }) {
  const navigate = useNavigate();
  const [user, setUser] = useState("");
  const choose = (partition: string, owner?: string) =>
    void navigate({
      to: ".",
      search: (old) => ({ ...old, partition, ...(props.isGraph && { user: owner }) }),
    });
  function chooseUser(event: FormEvent) {
    event.preventDefault();
    if (user.trim()) choose(USER + user.trim(), user.trim());
  }
  return (
    <form className={styles.partitions} aria-label={text.partition} onSubmit={chooseUser}>
      {text.showsPartition}
      <Select
        label={text.partition}
        isLabelHidden
        options={props.options}
        value={props.partition}
        onChange={choose}
      />
      <TextField
        label={text.userId}
        isLabelHidden
        placeholder={text.userId}
        value={user}
        onChange={setUser}
      />
      <Button type="submit" isDisabled={!user.trim()}>
        {text.showPartitionOfUser}
      </Button>
    </form>
  );
}
