/** The API key's secret, kept in this tab's session storage and never in local storage. */

import type { Operations } from "@wcdn/client";

export type RotationRequest = Operations["rotateKey"]["takes"];

const API_KEY_STORAGE_KEY = "wcdn-key";
const ROTATION_STORAGE_KEY = "wcdn-rotation";

/**
 * Marks the last sign-out in this browser. Each tab copies the marker when it signs in, and its key is valid only while
 * the two match. This also signs out tabs that were suspended or closed at the time and are restored later.
 */
const SIGN_OUT_STORAGE_KEY = "wcdn-sign-out";

const readSignOutMarker = () => localStorage.getItem(SIGN_OUT_STORAGE_KEY) ?? "";

/** Returns this tab's secret, unless the user has since signed out in any tab. */
export function storedKey(): string | undefined {
  if ((sessionStorage.getItem(SIGN_OUT_STORAGE_KEY) ?? "") !== readSignOutMarker())
    clearStoredKey();
  return sessionStorage.getItem(API_KEY_STORAGE_KEY) ?? undefined;
}

export function storeKey(secret: string): void {
  sessionStorage.setItem(API_KEY_STORAGE_KEY, secret);
  sessionStorage.setItem(SIGN_OUT_STORAGE_KEY, readSignOutMarker());
}

export function clearStoredKey(): void {
  sessionStorage.removeItem(API_KEY_STORAGE_KEY);
  setPendingRotation(undefined);
}

/** Returns the unanswered rotation of this tab's key. Repeating it is the only way to get the secret that it may have issued. */
export function pendingRotation(): RotationRequest | undefined {
  const stored = sessionStorage.getItem(ROTATION_STORAGE_KEY);
  return stored ? JSON.parse(stored) : undefined;
}

export function setPendingRotation(request: RotationRequest | undefined): void {
  if (request) sessionStorage.setItem(ROTATION_STORAGE_KEY, JSON.stringify(request));
  else sessionStorage.removeItem(ROTATION_STORAGE_KEY);
}

/** Invalidates the key of every tab. Other open tabs receive a `storage` event. */
export function invalidateStoredKeys(): void {
  localStorage.setItem(SIGN_OUT_STORAGE_KEY, String(Math.random()));
}
