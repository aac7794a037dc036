import type { ListedDocumentFragment } from "../../api/operations";
import { useScope } from "../../shell/session";

/** Return a function that names a document in a mutation. Only an administrator may name a colleague as the owner;
 * without one, the key finds the organization's document. */
export function useReference() {
  const isAdmin = useScope("ADMIN");
  return ({ key, domain, owner }: ListedDocumentFragment) => ({
    key,
    domain,
    owner: isAdmin || domain !== "ORGANIZATION" ? owner : null,
  });
}
