import { ApiError } from "./errors";
import { fetchResponse, readJson } from "./http";

/** Who the page acts for. */
export interface Caller {
  principal: string;
  kind: "USER" | "AGENT";
  owners: string[];
  /** The only tenant that the caller may use; null for all. */
  tenant: string | null;
  role: string;
  scopes: Scope[];
  expiresAt: string | null;
}

export type Scope = "READ" | "PROPOSE" | "WRITE" | "ERASE" | "AUDIT" | "ADMIN";

export interface Session {
  /** Null if a key is required first. */
  caller: Caller | null;
  /** Value of the header `Authorization` of each request. A page of another site can't read it. */
  authorization: string | null;
  /** Version of the server. */
  version: string;
  /** Whether the server belongs to a cluster. */
  inCluster: boolean;
  /** Whether `memql serve --demo` is still importing its examples. */
  isLoadingExamples: boolean;
  /** The name with which the caller signed in, if that was with a password. */
  account: string | null;
  signIn: SignInMethods;
}

/** How people can sign in, besides with a key. */
export interface SignInMethods {
  password: boolean;
  registration: "off" | "approval" | "open";
  minPasswordCharacters: number;
  singleSignOn: { label: string; url: string } | null;
}

/** The name of an account. Without a tenant, it is one of the server's default tenant. */
export interface AccountName {
  name: string;
  tenant?: string;
}

type PasswordEntry = AccountName & { password: string };

let authorization: string | null = null;

/** Return the headers that authorize a request of this page. */
export function authorizationHeaders(): Record<string, string> {
  return authorization ? { authorization } : {};
}

/** The user whose view the page shows, by the address with which it was loaded; undefined for that of the caller. */
export const viewedPrincipal = readText(new URLSearchParams(location.search).get("as"));

/** Return the text of a search parameter. The router writes texts that look like numbers as JSON. */
function readText(value: string | null): string | undefined {
  return (/^"(.*)"$/.exec(value ?? "")?.[1] ?? value) || undefined;
}

async function send<Body>(path: string, init: RequestInit): Promise<Body> {
  const response = await fetchResponse(new URL(path, document.baseURI), init);
  const body = await readJson<Body & { errors?: { message: string; extensions: { code: string } }[] }>(
    response,
  );
  const error = body.errors?.[0];
  if (error) throw new ApiError(error.message, error.extensions.code);
  return body;
}

function postJson(fields: object): RequestInit {
  return { method: "POST", headers: { "content-type": "application/json" }, body: JSON.stringify(fields) };
}

async function requestSession(init: RequestInit, path = "session"): Promise<Session> {
  const session = await send<Session>(path, init);
  authorization = session.authorization;
  return session;
}

export const loadSession = () => requestSession({ headers: authorizationHeaders() });
export const signIn = (key: string) =>
  requestSession({ method: "POST", headers: { authorization: `Bearer ${key}` } });
export const signInWithPassword = (entry: PasswordEntry) =>
  requestSession(postJson(entry), "session/password");
export const signOut = () => requestSession({ method: "DELETE", headers: authorizationHeaders() });

export const register = (name: string, password: string) =>
  send<{ needsApproval: boolean }>("auth/register", postJson({ name, password }));

/** Change a password. All sessions of the account end, also that of this page. */
export const changePassword = (entry: PasswordEntry, newPassword: string) =>
  send<AccountName>("auth/password", postJson({ ...entry, newPassword }));

/** Return the account of an invitation. With a password, set it, which uses up the invitation. */
export const sendInvitation = (invitation: string, password?: string) =>
  send<AccountName>("auth/invitation", postJson({ invitation, password }));
