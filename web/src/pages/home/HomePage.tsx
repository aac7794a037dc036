import { Navigate } from "@tanstack/react-router";
import { useRead } from "../../api/hooks";
import { Home } from "../../api/operations";
import { useIsEndUser, useSession } from "../../shell/session";
import { useReadTime } from "../../shell/useReadTime";
import { Page } from "../../ui/Page";
import { Loaded, Skeleton } from "../../ui/States";
import { FirstEvent } from "./FirstEvent";
import { Overview } from "./Overview";
import { text } from "./text";

/** What the tenant holds, what happened lately, and what waits for somebody. */
export function HomePage() {
  return useIsEndUser() ? <Navigate to="/users" replace /> : <TenantHome />;
}

function TenantHome() {
  const { isLoadingExamples } = useSession();
  const readTime = useReadTime();
  const home = useRead(Home, readTime);
  const isPast = Object.keys(readTime).length > 0;
  return (
    <Page title={text.title}>
      <Loaded read={home} lines={12}>
        {(data) =>
          data.items.totalCount === 0 && !isPast ? (
            isLoadingExamples ? (
              <Skeleton lines={12} />
            ) : (
              <FirstEvent />
            )
          ) : (
            <Overview home={data} isPast={isPast} />
          )
        }
      </Loaded>
    </Page>
  );
}
