-- Somebody is told when something is wrong. Rules and alerts are encoded messages of wcdn.admin.v1. Of the rules that come with
-- the program only those are here that somebody changed.
CREATE TABLE alert_rules (
    name TEXT PRIMARY KEY,
    rule BLOB NOT NULL
);
CREATE TABLE alerts (
    id TEXT PRIMARY KEY,
    alert BLOB NOT NULL,
    -- 0 while it goes on.
    ended_at_ms BIGINT NOT NULL,
    -- Names of the channels that were told, each in a line.
    told TEXT NOT NULL
);
CREATE INDEX alerts_ended ON alerts (ended_at_ms);

-- How a rule stands with a thing that it is on (JSON), where that is worth a word: whoever takes over goes on from there.
CREATE TABLE alert_standings (
    rule TEXT NOT NULL,
    subject TEXT NOT NULL,
    standing TEXT NOT NULL,
    PRIMARY KEY (rule, subject)
);

-- Where alerts go. The settings are sealed under a key that follows from the cluster's.
CREATE TABLE alert_channels (
    name TEXT PRIMARY KEY,
    kind BIGINT NOT NULL,
    settings BLOB NOT NULL,
    least BIGINT NOT NULL,
    enabled BIGINT NOT NULL,
    -- Since when nothing arrives there, and why; 0 if it does.
    failing_since_ms BIGINT NOT NULL,
    problem TEXT NOT NULL
);

-- Who is yet to be told of what: that it began, or that it ended.
CREATE TABLE alert_notices (
    channel TEXT NOT NULL,
    alert TEXT NOT NULL,
    ended BIGINT NOT NULL,
    queued_at_ms BIGINT NOT NULL,
    next_at_ms BIGINT NOT NULL,
    tries BIGINT NOT NULL,
    PRIMARY KEY (channel, alert, ended)
);
CREATE TABLE alert_silences (
    id TEXT PRIMARY KEY,
    -- Empty for all.
    rule TEXT NOT NULL,
    subject TEXT NOT NULL,
    until_ms BIGINT NOT NULL,
    reason TEXT NOT NULL,
    created_by TEXT NOT NULL
);

-- Nodes that are to take no more viewers.
CREATE TABLE cordons (
    node TEXT PRIMARY KEY,
    -- 1 somebody said so, 2 until it is warm, 3 since it errs.
    cause BIGINT NOT NULL,
    reason TEXT NOT NULL,
    created_by TEXT NOT NULL,
    created_at_ms BIGINT NOT NULL
);

-- Uploads that were given up.
CREATE INDEX blobs_failed ON blobs (received_at_ms) WHERE state = 4;
