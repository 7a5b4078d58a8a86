/** Mock top requests. Some names contain injection attempts. */

import type { Top } from "@wcdn/client";
import type { MockHandlers } from "../control-plane";
import { NODES, REGIONS } from "../scenario";

const TOP_FILES: readonly (readonly [file: string, requests: number, bytes: number])[] = [
  ["releases/2026-12/desktop-4.2.dmg", 8_316_000, 1.18e12],
  ["site/assets/hero.avif", 6_732_000, 4.9e11],
  ["media/talks/opening.webm", 3_672_000, 1.42e12],
  ["maps/tiles/z9.quilt", 3_384_000, 1.29e11],
  ["media/talks/day-2.webm", 1_476_000, 6.1e11],
  [`drop/"><img src=x onerror=alert(1)>.png`, 91_000, 8.1e10],
  ["drop/\u202egpj.exe", 12_000, 4.4e9],
  [`drop/${"a-name-without-end-".repeat(12)}.txt`, 900, 1.2e6],
];

const TOP_ITEMS_BY_DIMENSION: Record<
  string,
  readonly (readonly [name: string, requests: number, bytes?: number])[]
> = {
  name: [
    ["site/index.html", 7_102_000, 1.1e11],
    ["releases/latest/desktop.dmg", 5_204_000, 7.4e11],
    [`drop/"><img src=x onerror=alert(1)>.png`, 88_000, 7.8e10],
  ],
  vault: [
    ["releases", 8_316_000, 1.18e12],
    ["site", 7_960_000, 5.6e11],
    ["media", 5_148_000, 2.03e12],
    [`<b onclick="alert(1)">drop</b>`, 104_000, 8.5e10],
  ],
  key: [
    ["site-links", 2_904_000, 1.1e12],
    ["partner 'north'", 1_204_000, 7.9e11],
  ],
  region: REGIONS.map(({ name, rate }) => [name, rate * 3_600, rate * 3_600 * 85_000]),
  node: NODES.map(({ node }, index) => [
    node,
    5_400_000 - index * 210_000,
    (54 - index * 2) * 8.5e9,
  ]),
  referrer: [
    ["", 31_400_000],
    ["www.example.com", 19_200_000],
    ["news.example.org", 4_100_000],
    ["xn--80ak6aa92e.example", 9_000],
  ],
  country: [
    ["DE", 14_800_000],
    ["US", 12_100_000],
    ["BR", 4_600_000],
    ["XX", 640_000],
    ["", 120_000],
  ],
  status: [
    ["200", 61_000_000],
    ["206", 4_900_000],
    ["404", 260_000],
    ["502", 12_000],
  ],
};

const TOP_FAILURES: Top[] = [
  {
    name: "404 site-blog/old.css",
    file: "site-blog/old.css",
    site: "blog",
    path: "/old.css",
    status: 404,
    requests: 1_900,
    bytes: 380_000,
  },
  {
    name: "403 media/draft.webm",
    file: "media/draft.webm",
    status: 403,
    requests: 12,
    bytes: 2_400,
  },
];

export const handlers: MockHandlers = {
  listTop: ({ kind, limit = 20, format }) => {
    const visible = mockTopItems(kind).slice(0, Number(limit));
    if (format !== "csv") return { items: visible };
    return [
      "name,requests,bytes",
      ...visible.map(({ name, requests, bytes }) => `${JSON.stringify(name)},${requests},${bytes}`),
    ].join("\n");
  },
};

function mockTopItems(kind: string): Top[] {
  if (kind === "content") return mockTopContent();
  if (kind === "failure") return TOP_FAILURES;
  return (TOP_ITEMS_BY_DIMENSION[kind] ?? []).map(toTopItem);
}

function mockTopContent(): Top[] {
  const id = "wXZPZKidoGyM9Bn0sjQw0jeHb6hoFFGiCGEnhwCX0b";
  return TOP_FILES.map(([file, requests, bytes], index) => ({
    name: id + index,
    file,
    requests,
    bytes,
  }));
}

function toTopItem([name, requests, bytes = requests * 85_000]: readonly [
  string,
  number,
  number?,
]): Top {
  return { name, requests, bytes };
}
