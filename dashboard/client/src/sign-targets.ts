/** Validation of what a signed URL covers, for both the API and the offline signers. */

/** One file. */
export interface FileTarget {
  /** The vault's name or ID. */
  vault: string;
  /** The file's name, not percent-encoded. */
  path: string;
}

/** A folder, or every file in a vault. */
export type FolderTarget = { vault: string } & (
  | {
      /** The folder's name with a trailing "/", not percent-encoded. */
      path: string;
      wholeVault?: false | undefined;
    }
  | { path?: undefined; wholeVault: true }
);

/** Names that cannot be a segment of a URL's path. */
export const INVALID_SEGMENTS = ["", ".", ".."];

/** Returns the path if it names one file, and throws otherwise. */
export function filePath(path: unknown): string {
  if (typeof path !== "string" || path === "") {
    throw new TypeError(`path is ${JSON.stringify(path)}; pass the name of the file to sign`);
  }
  if (path.endsWith("/")) {
    throw new RangeError(`path "${path}" is a folder; pass a file name, or use signFolder`);
  }
  checkSegments(path, path);
  return path;
}

/** Returns the path if it names a folder, or "" for the whole vault, and throws otherwise. */
export function folderPath(path: unknown, wholeVault: unknown): string {
  if (wholeVault === true) {
    if (path !== undefined) throw new TypeError("pass either path or wholeVault, not both");
    return "";
  }
  if (typeof path !== "string" || path === "" || path === "/") {
    throw new TypeError(
      `path is ${JSON.stringify(path)}; pass a folder such as "reports/", or wholeVault: true`,
    );
  }
  // If the slash were optional, "users/" + id would sign every user's files when the ID is empty.
  if (!path.endsWith("/")) throw new RangeError(`path "${path}" must end with "/" to be a folder`);
  checkSegments(path.slice(0, -1), path);
  return path;
}

/** Rejects an empty network, which the API reads as any address. */
export function checkNetwork(network: unknown): void {
  if (network === "") throw new RangeError("network is empty; omit it to allow any address");
}

/** Throws if `name`, which is part of the argument `path`, has a segment that a URL cannot hold. */
export function checkSegments(name: string, path: string): void {
  if (name.split("/").some((segment) => INVALID_SEGMENTS.includes(segment))) {
    throw new RangeError(`path "${path}" has an empty, "." or ".." segment; omit any leading "/"`);
  }
}
