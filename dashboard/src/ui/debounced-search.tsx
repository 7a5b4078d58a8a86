/** A search field for queries that cost a request. It reports its text once the user stops typing. */

import { useEffect, useState } from "react";
import { SearchField } from "./field";

const DELAY_MS = 250;

interface Props {
  label: string;
  q: string | undefined;
  search: (q: string | undefined) => void;
  className: string;
}

export function DebouncedSearch({ label, q = "", search, className }: Props) {
  const [text, setText] = useState(q);
  useEffect(() => setText(q), [q]);
  useEffect(() => {
    if (text === q) return;
    const timer = setTimeout(() => search(text || undefined), DELAY_MS);
    return () => clearTimeout(timer);
  }, [text, q, search]);
  return (
    <SearchField
      aria-label={label}
      placeholder={label}
      value={text}
      onChange={({ target }) => setText(target.value)}
      className={className}
    />
  );
}
