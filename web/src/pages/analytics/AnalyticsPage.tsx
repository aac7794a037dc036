import { getRouteApi } from "@tanstack/react-router";
import { useScope } from "../../shell/session";
import { useReadTime } from "../../shell/useReadTime";
import { Page } from "../../ui/Page";
import { Tabs } from "../../ui/Tabs";
import { PerformancePanel } from "./PerformancePanel";
import { text } from "./text";
import { UsagePanel } from "./UsagePanel";

const route = getRouteApi("/analytics");

/** How the memory grows and is used, and for administrators how fast it is served. */
export function AnalyticsPage() {
  const { show = "usage" } = route.useSearch();
  const navigate = route.useNavigate();
  const isAdministrator = useScope("ADMIN");
  const isPast = Object.keys(useReadTime()).length > 0;
  return (
    <Page title={text.title}>
      {isPast && <p role="note">{text.onlyPresent}</p>}
      {isAdministrator ? (
        <Tabs
          label={text.title}
          tabs={text.tabs}
          selected={show}
          onSelect={(tab) =>
            void navigate({ search: (old) => ({ ...old, show: tab === "usage" ? undefined : tab }) })
          }
        >
          {show === "usage" ? <UsagePanel /> : <PerformancePanel />}
        </Tabs>
      ) : (
        <UsagePanel />
      )}
    </Page>
  );
}
