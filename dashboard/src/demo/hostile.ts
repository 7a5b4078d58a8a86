/** Malicious or awkward names, which must not inject markup or break the layout. */

export const HOSTILE_STRINGS = {
  markup: `"><img src=x onerror=alert(1)><b>'bold'</b> & {{7*7}}`,
  /** Renders as "invoice_exe.pdf" if the right-to-left override is applied. */
  bidiOverride: "invoice_\u202efdp.exe",
  rightToLeft: "صورة الغلاف (النسخة ٢)",
  /** A name of the maximum length. */
  long: "w".repeat(255),
} as const;
