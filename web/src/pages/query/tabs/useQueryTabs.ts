import { useNavigate, useSearch } from "@tanstack/react-router";
import { useEffect, useEffectEvent, useReducer, useState } from "react";
import { loadStored, store } from "./storage";
import {
  activeTab,
  isSameRun,
  NO_TABS,
  updateTabs,
  type QueryRun,
  type QueryTab,
  type QueryTabs,
  type TabAction,
} from "./tabs";

/** Return the open queries, the run whose result is shown, and a function that changes them.
 *
 * The address holds the run, so that Back returns to the one before. Each window has its own tabs; a new window starts
 * with those that were changed last. `toInputs` returns the texts in which the values of parameters are edited. */
export function useQueryTabs(
  storageKey: string,
  toInputs: (params: QueryRun["params"]) => QueryTab["inputs"],
): [QueryTabs, QueryRun | undefined, (action: TabAction) => void] {
  const { q: query, params = {} } = useSearch({ from: "/query" });
  const navigate = useNavigate({ from: "/query" });
  const address = query === undefined ? undefined : { query, params };
  const [run, setRun] = useState<QueryRun>();
  const [tabs, dispatch] = useReducer(updateTabs, storageKey, loadTabs);
  if (!isSameRun(run, address)) {
    setRun(address);
    if (address) dispatch({ type: "show", run: address, inputs: toInputs(address.params) });
  }

  useEffect(() => {
    store(sessionStorage, storageKey, tabs);
    store(localStorage, storageKey, tabs);
  }, [storageKey, tabs]);

  function show(next: QueryRun | undefined, replace: boolean) {
    if (isSameRun(next, address)) return;
    void navigate({ search: (old) => ({ ...old, q: next?.query, params: next?.params }), replace });
  }
  const showLastRun = useEffectEvent(() => {
    if (!address) show(activeTab(tabs).run, true);
  });
  useEffect(() => showLastRun(), []);

  function update(action: TabAction) {
    dispatch(action);
    if (action.type !== "edit") show(activeTab(updateTabs(tabs, action)).run, false);
  }
  return [tabs, run, update];
}

function loadTabs(storageKey: string): QueryTabs {
  return loadStored(sessionStorage, storageKey) ?? loadStored(localStorage, storageKey) ?? NO_TABS;
}
