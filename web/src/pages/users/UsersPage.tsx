import { getRouteApi, Link } from "@tanstack/react-router";
import { useEffect, useState } from "react";
import { useRead } from "../../api/hooks";
import { Users } from "../../api/operations";
import { useIsEndUser, useSession } from "../../shell/session";
import { useReadTime } from "../../shell/useReadTime";
import { CodeText } from "../../ui/CodeText";
import { TextField } from "../../ui/Field";
import { Page } from "../../ui/Page";
import { Loaded } from "../../ui/States";
import { UserList } from "../../ui/UserList";
import { UserPage } from "./route";
import { text } from "./text";
import styles from "./users.module.css";

const LIST_SIZE = 50;
/** How long after the list the code of one user's page is loaded. At once, it would delay the painting of the list. */
const PRELOAD_DELAY_MS = 200;

const route = getRouteApi("/users");

/** The users for whom the caller acts, or one of them. */
export function UsersPage() {
  const { principal } = useSession().caller;
  const own = useIsEndUser() ? principal : undefined;
  const { user = own, tenant } = route.useSearch();
  // The key keeps the data of one user from showing under the name of the next.
  return user ? <UserPage key={`${tenant}/${user}`} user={user} /> : <UserSearch />;
}

function UserSearch() {
  const navigate = route.useNavigate();
  const [typed, setTyped] = useState(route.useSearch().find ?? "");
  const search = typed.trim();
  const isService = useSession().caller.role === "SERVICE";
  const read = useRead(Users, { search, first: LIST_SIZE, ...useReadTime() });
  useEffect(() => {
    if (!read.isSuccess) return;
    const timer = setTimeout(() => void UserPage.preload?.(), PRELOAD_DELAY_MS);
    return () => clearTimeout(timer);
  }, [read.isSuccess]);
  function find(value: string) {
    setTyped(value);
    void navigate({ search: { find: value || undefined }, replace: true });
  }
  return (
    <Page title={text.title}>
      <TextField
        label={text.find}
        hint={isService ? text.serviceHint : undefined}
        type="search"
        value={typed}
        onChange={find}
      />
      {isService && search && (
        <Link to="/users" search={{ user: search }}>
          {text.open(search)}
        </Link>
      )}
      <Loaded read={read} lines={12}>
        {({ users: { nodes, totalCount } }) => (
          <>
            <p role="status" className={styles.note}>
              {totalCount || search ? (
                text.count(nodes.length, totalCount)
              ) : (
                <CodeText>{text.empty}</CodeText>
              )}
            </p>
            <UserList users={nodes} />
          </>
        )}
      </Loaded>
    </Page>
  );
}
