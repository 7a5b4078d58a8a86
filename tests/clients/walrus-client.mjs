// Connects Mysten's SDKs to the Walrus simulator.
import { createRequire } from "node:module";
import { join } from "node:path";
import { pathToFileURL } from "node:url";

/** Loads the SDKs from `modules`. `strayRequests` collects the URLs outside the simulator, which are never fetched. */
export async function connect(modules, { fullNode, storageNodes, systemObject, stakingObject }) {
  // The SDKs know the addresses of public services, and must reach only the simulator.
  const origins = new Set([fullNode, ...storageNodes].map((url) => new URL(url).origin));
  const strayRequests = [];
  const unrestrictedFetch = globalThis.fetch;
  globalThis.fetch = async (url, options) => {
    if (origins.has(new URL(url).origin)) return unrestrictedFetch(url, options);
    strayRequests.push(url);
    throw new Error(`${url} is not part of the simulator`);
  };

  const load = (name) => import(pathToFileURL(createRequire(join(modules, "/")).resolve(name)));
  const { SuiGrpcClient } = await load("@mysten/sui/grpc");
  const { WalrusClient, blobIdFromInt } = await load("@mysten/walrus");

  const sui = new SuiGrpcClient({ network: "localnet", baseUrl: new URL(fullNode).origin });
  const walrus = new WalrusClient({
    suiClient: sui,
    packageConfig: { systemObjectId: systemObject, stakingPoolId: stakingObject },
    storageNodeUrlScheme: "http",
    storageNodeClientOptions: { timeout: 600_000 },
  });
  return { sui, walrus, blobIdFromInt, strayRequests };
}
