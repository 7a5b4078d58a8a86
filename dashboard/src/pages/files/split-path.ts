/** Splits file names, which may contain folders. */

/** Splits a name after its last "/" into the folder and the base name. */
export function splitPath(name: string): [folder: string, last: string] {
  const baseStart = name.lastIndexOf("/") + 1;
  return [name.slice(0, baseStart), name.slice(baseStart)];
}
