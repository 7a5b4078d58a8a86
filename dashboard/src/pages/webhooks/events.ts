/** The event filter that subscribes a webhook to every event type. */

export const ALL_EVENTS = "*";

export const isAllEvents = (events: readonly string[]) =>
  events.length === 1 && events[0] === ALL_EVENTS;
