// An OpenID Connect provider on loopback. It accepts any login name with any password.
import { once } from "node:events";
import { createRequire } from "node:module";
import { join } from "node:path";
import { pathToFileURL } from "node:url";

/**
 * Starts the provider, and returns a function that stops it.
 *
 * `groups` are those of every person. They and the email address are only in UserInfo, not in the ID token.
 */
export async function startProvider(modules, { issuer, clientId, clientSecret, redirectUri, groups }) {
  // The package prints notices to standard output, which is reserved for messages to the test.
  console.info = console.error;
  const entry = createRequire(join(modules, "/")).resolve("oidc-provider");
  const { default: Provider } = await import(pathToFileURL(entry));
  const provider = new Provider(issuer, {
    clients: [{ client_id: clientId, client_secret: clientSecret, redirect_uris: [redirectUri] }],
    claims: { email: ["email"], profile: ["groups"] },
    pkce: { required: () => true },
    findAccount: (_, accountId) => ({
      accountId,
      claims: () => ({ sub: accountId, email: `${accountId}@example.com`, groups }),
    }),
  });
  const { hostname, port } = new URL(issuer);
  const server = provider.listen(Number(port), hostname);
  await once(server, "listening");
  return () => {
    server.close();
    server.closeAllConnections();
  };
}
