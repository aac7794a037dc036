import { useNavigate, useSearch } from "@tanstack/react-router";
import { useSession } from "../../shell/session";
import { Page } from "../../ui/Page";
import { Tabs } from "../../ui/Tabs";
import { AccountsPanel } from "./AccountsPanel";
import { KeysPanel } from "./KeysPanel";
import { MemoryPanel } from "./MemoryPanel";
import { RetentionPanel } from "./RetentionPanel";
import { SettingsPanel } from "./SettingsPanel";
import { StatePanel } from "./StatePanel";
import { TenantsPanel } from "./TenantsPanel";
import { text } from "./text";

/** The state of the server and the tenant, and what their administrators do. */
export function OperatePage() {
  const { tab = "state" } = useSearch({ from: "/operate" });
  const navigate = useNavigate();
  const { caller } = useSession();
  const { state, keys, accounts, memory, retention } = text.tabs;
  // Only administrators of all tenants see the others, and the settings.
  const tabs = caller.tenant === null ? text.tabs : { state, keys, accounts, memory, retention };
  const selected = tab in tabs ? tab : "state";
  return (
    <Page title={text.title}>
      <Tabs
        label={text.title}
        tabs={tabs as typeof text.tabs}
        selected={selected}
        onSelect={(key) =>
          void navigate({ to: "/operate", search: { tab: key === "state" ? undefined : key } })
        }
      >
        {selected === "state" && <StatePanel />}
        {selected === "keys" && <KeysPanel />}
        {selected === "accounts" && <AccountsPanel />}
        {selected === "memory" && <MemoryPanel />}
        {selected === "retention" && <RetentionPanel />}
        {selected === "tenants" && <TenantsPanel />}
        {selected === "settings" && <SettingsPanel />}
      </Tabs>
    </Page>
  );
}
