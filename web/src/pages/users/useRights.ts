import { useSession } from "../../shell/session";
import { useReadTime } from "../../shell/useReadTime";

/** Return what the caller may do with the items of `owner`. Changes are sent under the caller's own name, for the audit
 * log; a service sees no user's items under that name, and so only reads. */
export function useRights(owner: string): { canRead: boolean; canChange: boolean } {
  const { principal, owners, role, scopes } = useSession().caller;
  const isPast = useReadTime().asOf !== undefined;
  const actsFor = scopes.includes("ADMIN") || owner === principal || owners.includes(owner);
  return {
    canRead: actsFor || role === "SERVICE",
    canChange: actsFor && scopes.includes("WRITE") && !isPast,
  };
}
