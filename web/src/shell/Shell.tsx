import { Outlet, useSearch } from "@tanstack/react-router";
import { Suspense, useState } from "react";
import { inPartition, TenantContext } from "../api/tenant";
import { Skeleton } from "../ui/States";
import { EXAMPLE_TENANT } from "../domain/defaultTenant";
import { Connection } from "./Connection";
import { FileDrop } from "./FileDrop";
import { Header } from "./Header";
import { EntryTabs, Navigation } from "./Navigation";
import { Overlays, type Overlay } from "./Overlays";
import { PartitionChoice } from "./PartitionChoice";
import { PastBanner } from "./TimeControl";
import { useIsEndUser, useSession } from "./session";
import styles from "./shell.module.css";
import { text } from "./text";
import { useCurrentTenant } from "./useCurrentTenant";
import { UserViewBanner } from "./UserView";
import { CONTENT, useShortcuts } from "./useShortcuts";

/** The frame around all pages: navigation, search, tenant and point in time. */
export function Shell() {
  const { tenant, tenants, partitionCount } = useCurrentTenant();
  const { partition = "home" } = useSearch({ from: "__root__" });
  const searchedPartition = partition === "each" ? "home" : partition;
  const [overlay, setOverlay] = useState<Overlay>();
  useShortcuts(setOverlay);
  const isEndUser = useIsEndUser();
  const { isLoadingExamples } = useSession();
  return (
    <TenantContext value={tenant}>
      <a href={`#${CONTENT}`} className={styles.skip}>
        {text.skip}
      </a>
      <div className={styles.shell} data-plain={isEndUser || undefined}>
        <Header tenant={tenant} tenants={tenants} />
        {!isEndUser && <Navigation onOpen={setOverlay} />}
        <main id={CONTENT} className={styles.content} tabIndex={-1}>
          <UserViewBanner />
          <PastBanner />
          {isLoadingExamples && tenant !== EXAMPLE_TENANT && (
            <p className={styles.past} role="status">
              {text.loadingExamples}
            </p>
          )}
          {!isEndUser && <EntryTabs />}
          {tenant && (
            <>
              <Connection key={tenant} />
              <PartitionChoice count={partitionCount}>
                <Suspense fallback={<Skeleton />}>
                  <Outlet />
                </Suspense>
              </PartitionChoice>
            </>
          )}
        </main>
      </div>
      <FileDrop />
      <TenantContext value={inPartition(tenant, partitionCount ? searchedPartition : undefined)}>
        <Overlays open={overlay} onOpen={setOverlay} tenants={tenants} />
      </TenantContext>
    </TenantContext>
  );
}
