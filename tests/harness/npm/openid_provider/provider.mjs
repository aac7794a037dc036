// An OpenID provider on loopback with one client, which must use PKCE. Its argument is the JSON that
// tests/harness/servers/openid_provider.py writes. It prints a line when it listens.
import { generateKeyPairSync, randomUUID } from "node:crypto";
import { createServer } from "node:http";
import Provider from "oidc-provider";

const { issuer, client, people } = JSON.parse(process.argv[2]);
const { privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
const SECONDS = 3600;
const listClaims = ({ userinfo, ...claims }) => Object.keys({ ...claims, ...userinfo });

const provider = new Provider(issuer, {
  clients: [client],
  jwks: { keys: [privateKey.export({ format: "jwk" })] },
  cookies: { keys: [randomUUID()] },
  pkce: { required: () => true },
  // All claims of a person go into the ID token, except those in `userinfo`, which only that endpoint has.
  claims: { openid: ["sub", ...new Set(Object.values(people).flatMap(listClaims))], profile: [], email: [] },
  findAccount: (_, sub) => ({ accountId: sub, claims: (use) => ({ sub, ...people[sub], ...people[sub][use] }) }),
  ttl: { AccessToken: SECONDS, Grant: SECONDS, IdToken: SECONDS, Interaction: SECONDS, Session: SECONDS },
  // The built-in pages load a font from another host.
  features: { devInteractions: { enabled: false }, rpInitiatedLogout: { enabled: false } },
  renderError(context, error) {
    context.body = error;
  },
});

const PAGE = `<!doctype html><html lang="en"><title>Provider</title><link rel="icon" href="data:,">
<form method="post"><label>Login <input name="login"></label>
<button>Continue</button> <button name="cancel" value="1">Cancel</button></form></html>`;

/** Show the form, or take it: a known name signs in and consents, and anything else is a refusal. */
async function interact(request, response) {
  const { params } = await provider.interactionDetails(request, response);
  if (request.method === "GET") return response.setHeader("content-type", "text/html").end(PAGE);
  let body = "";
  for await (const chunk of request) body += chunk;
  const form = new URLSearchParams(body);
  const accountId = form.get("login");
  if (form.has("cancel") || !Object.hasOwn(people, accountId)) {
    return provider.interactionFinished(request, response, { error: "access_denied" });
  }
  const grant = new provider.Grant({ accountId, clientId: params.client_id });
  grant.addOIDCScope(params.scope);
  const result = { login: { accountId }, consent: { grantId: await grant.save() } };
  return provider.interactionFinished(request, response, result);
}

const respond = provider.callback();
createServer((request, response) => {
  if (!request.url.startsWith("/interaction/")) return respond(request, response);
  interact(request, response).catch((error) => response.writeHead(400).end(String(error)));
}).listen(Number(new URL(issuer).port), "127.0.0.1", () => console.log("listening"));
