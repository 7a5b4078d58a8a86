/** Splits file names, which may contain folders. */

/** Splits a name after its last "/" into the folder and the base name. */
export function splitPath(name: string): [folder: string, last: string] {
  const at = name.lastIndexOf("/") + 1;
  return [name.slice(0, at), name.slice(at)];
}
