// A provider of OpenID Connect on loopback: `provider.js PORT REDIRECT_URL...`. Prints its issuer when it listens.
// Each name logs in with the password NAME-password. The pages load nothing from other hosts.
import { createPrivateKey, generateKeyPairSync, randomUUID } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:http";
import { text } from "node:stream/consumers";
import Provider from "oidc-provider";

const GROUPS = { ann: ["platform"], bob: ["shop"] };
const [port, ...redirects] = process.argv.slice(2);
console.info = console.error; // Standard output has only the issuer.

const server = createServer().listen(Number(port), "127.0.0.1");
await once(server, "listening");
const issuer = `http://127.0.0.1:${server.address().port}`;

const page = (body) =>
  `<!doctype html><html lang="en"><title>Provider</title><link rel="icon" href="data:,"><main><h1>Provider</h1>${body}</main></html>`;
const showForm = (id) => (context, form) => {
  context.body = page(`${form}<button form="${id}">Continue</button>`);
};

// As PEM, because Node 20 deadlocks if it collects garbage during the export of a generated key object.
const { privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048, privateKeyEncoding: { type: "pkcs8", format: "pem" } });

const provider = new Provider(issuer, {
  clients: [
    {
      client_id: "rollcall",
      client_secret: "secret of+rollcall",
      redirect_uris: redirects,
      grant_types: ["authorization_code", "urn:ietf:params:oauth:grant-type:device_code"],
    },
    { client_id: "orders", client_secret: "orders-secret", response_types: [], grant_types: ["client_credentials"] },
  ],
  jwks: { keys: [createPrivateKey(privateKey).export({ format: "jwk" })] },
  cookies: { keys: [randomUUID()] },
  claims: { openid: ["sub"], profile: ["preferred_username", "groups"], email: ["email"] },
  pkce: { required: () => true },
  findAccount: (_, sub) => {
    const name = sub.slice("id-".length);
    return { accountId: sub, claims: () => ({ sub, preferred_username: name, groups: GROUPS[name] ?? [] }) };
  },
  extraTokenClaims: (_, token) => (token.kind === "ClientCredentials" ? { groups: ["shop"] } : undefined),
  renderError: (context, out) => {
    context.body = out;
  },
  features: {
    devInteractions: { enabled: false },
    clientCredentials: { enabled: true },
    resourceIndicators: {
      defaultResource: (_, client) => (client.clientId === "orders" ? "urn:rollcall" : undefined),
      getResourceServerInfo: () => ({ scope: "", audience: "rollcall", accessTokenFormat: "jwt" }),
    },
    deviceFlow: {
      enabled: true,
      userCodeInputSource: showForm("op.deviceInputForm"),
      userCodeConfirmSource: showForm("op.deviceConfirmForm"),
      successSource: (context) => {
        context.body = page("Confirmed");
      },
    },
  },
});

async function interact(request, response) {
  const { params } = await provider.interactionDetails(request, response);
  const form = new URLSearchParams(await text(request));
  if (form.has("cancel")) return provider.interactionFinished(request, response, { error: "access_denied" });
  if (form.get("password") !== `${form.get("login")}-password`) {
    const fields = '<label>Login <input name="login"></label><label>Password <input name="password" type="password"></label>';
    response.setHeader("content-type", "text/html");
    return response.end(page(`<form method="post">${fields}<button>Continue</button><button name="cancel">Cancel</button></form>`));
  }
  const accountId = `id-${form.get("login")}`;
  const grant = new provider.Grant({ accountId, clientId: params.client_id });
  grant.addOIDCScope(params.scope);
  return provider.interactionFinished(request, response, { login: { accountId }, consent: { grantId: await grant.save() } });
}

const serve = provider.callback();
server.on("request", (request, response) => {
  if (!request.url.startsWith("/interaction/")) return serve(request, response);
  return interact(request, response).catch((error) => response.writeHead(400).end(String(error)));
});
console.log(issuer);
