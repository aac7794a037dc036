import { useQuery } from "@tanstack/react-query";
import { Link, useSearch } from "@tanstack/react-router";
import { APP_PATH, request } from "../../api/request";
import { inPartition, useTenant } from "../../api/tenant";
import styles from "./query.module.css";
import { text } from "./text";

/** The choice between MemQL, GraphQL and, if the tenant has type definitions, the API that these give it. */
export function LanguageSwitch() {
  const { language, api, runAs } = useSearch({ from: "/query" });
  const tenant = inPartition(useTenant(), undefined);
  // Only administrators may read the definitions themselves.
  const { data: hasApp } = useQuery({
    queryKey: ["has app", tenant],
    queryFn: () =>
      request({ text: "{ __typename }", path: APP_PATH }, {}, tenant).then(
        () => true,
        () => false,
      ),
  });
  const choices = [
    { title: text.memql, search: {} },
    { title: text.graphql, search: { language: "graphql" } },
    ...(hasApp || api ? [{ title: text.app, search: { language: "graphql", api: "app" } } as const] : []),
  ] as const;
  const current = language ? (api ? text.app : text.graphql) : text.memql;
  return (
    <nav className={styles.languages} aria-label={text.language}>
      {choices.map(({ title, search }) =>
        title === current ? (
          <span key={title} aria-current="page">
            {title}
          </span>
        ) : (
          <Link key={title} to="/query" search={{ ...search, runAs }} activeOptions={{ exact: true }}>
            {title}
          </Link>
        ),
      )}
    </nav>
  );
}
