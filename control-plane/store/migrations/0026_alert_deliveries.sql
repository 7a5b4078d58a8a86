-- The latest attempt to deliver an alert to one recipient of a channel. Rows exist while the alert is queued in alert_notices.
CREATE TABLE alert_deliveries (
    channel TEXT NOT NULL,
    alert TEXT NOT NULL,
    -- A phone number or an e-mail address. Empty for a channel with a single destination.
    recipient TEXT NOT NULL,
    -- 1 if the message reported the alert as resolved, 0 if as firing.
    resolved BIGINT NOT NULL,
    -- 1 delivered, 2 failed permanently, 3 to be retried, 4 throttled.
    outcome BIGINT NOT NULL,
    attempts BIGINT NOT NULL,
    retry_at_ms BIGINT NOT NULL,
    PRIMARY KEY (channel, alert, recipient)
);
