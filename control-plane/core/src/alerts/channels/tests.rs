//! Each channel, by HTTP, against a provider that notes what it is sent; and whether that is of the form which the provider documents.

use std::collections::HashMap;

use axum::{Router, extract::Request};
use http::{StatusCode, request::Parts};
use http_body_util::BodyExt as _;
use serde_json::json;
use tokio::{net::TcpListener, sync::mpsc};
use tokio_util::task::TaskTracker;
use wcdn_config::Outgoing;

use super::*;
use crate::{
    alerts::message::samples::{HOSTILE, many, message},
    webhooks::SendError,
};

/// A provider: where it is, and what it is sent.
struct Provider {
    url: String,
    asked: mpsc::Receiver<(Parts, Bytes)>,
}

impl Provider {
    async fn start(status: u16, answer: &'static str) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let (sender, asked) = mpsc::channel(64);
        let note = move |request: Request| {
            let sender = sender.clone();
            async move {
                let (head, body) = request.into_parts();
                sender.send((head, body.collect().await.unwrap().to_bytes())).await.unwrap();
                (StatusCode::from_u16(status).unwrap(), answer)
            }
        };
        let serving = axum::serve(listener, Router::new().fallback(note));
        TaskTracker::new().spawn(async move { serving.await.unwrap() });
        Self { url, asked }
    }

    fn next(&mut self) -> (Parts, Value) {
        let (head, body) = self.asked.try_recv().expect("it was asked");
        assert_eq!(head.method, "POST");
        assert_eq!(head.headers["content-type"], "application/json");
        (head, serde_json::from_slice(&body).unwrap())
    }
}

fn way(kind: ChannelKind, settings: &[(&str, &str)]) -> Result<Notifier, Vec<Violation>> {
    let sent = settings.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned()));
    let settings = ChannelSettings::from_request(kind, sent.collect::<HashMap<_, _>>(), None)?;
    Notifier::parse(kind, &settings)
}

async fn send(way: &Notifier, message: &AlertNotification) -> Result<String, String> {
    let courier = OutboundClient::new(&Outgoing { allow_private: true });
    way.send(message, &courier, &SmtpResolver::new(true)).await
}

/// Every text in a message of Slack: nothing is markup, and nothing is too long.
fn check_slack(body: &Value) {
    let blocks = body["blocks"].as_array().unwrap();
    assert!((1..=50).contains(&blocks.len()));
    for block in blocks {
        let most = if block["type"] == "header" { 150 } else { 3_000 };
        assert_eq!(block["text"]["type"], "plain_text", "{block}");
        let text = block["text"]["text"].as_str().unwrap();
        assert!((1..=most).contains(&text.chars().count()), "{text}");
        assert!(!text.contains(['<', '>']), "{text}");
    }
    assert!(!body["text"].as_str().unwrap().contains(['<', '>']));
}

#[tokio::test]
async fn slack_message_uses_blocks_and_escapes_mentions() {
    let mut slack = Provider::start(200, "ok").await;
    let way =
        way(ChannelKind::Slack, &[("url", &format!("{}/services/T/B/x", slack.url))]).unwrap();
    assert_eq!(send(&way, &message(HOSTILE)).await.unwrap(), "200 ok");
    let (head, body) = slack.next();
    assert_eq!(head.uri.path(), "/services/T/B/x");
    check_slack(&body);
    let first = body["blocks"][1]["text"]["text"].as_str().unwrap();
    assert!(first.starts_with("critical: &lt;!channel&gt; @everyone"), "{first}");
    send(&way, &many(70)).await.unwrap();
    let (_, body) = slack.next();
    check_slack(&body);
    assert!(body.to_string().contains("and 50 more"));
}

#[test]
fn slack_repeats_the_title_of_a_single_alert_only_if_the_header_is_cut() {
    let mut short = message("error rate: 12%");
    short.items.truncate(1);
    let body = slack::message_body(&short);
    assert_eq!(body["blocks"][0]["text"]["text"], "critical: error rate: 12%");
    assert_eq!(body["blocks"][1]["text"]["text"], "Rule: errors\nLook at it.");
    let long = many(1);
    let body = slack::message_body(&long);
    check_slack(&body);
    assert_eq!(body["blocks"][1]["text"]["text"], long.items[0].full_text());
    assert_eq!(slack::message_body(&many(2))["text"], "2 alerts firing: errors");
}

#[tokio::test]
async fn a_shortened_sms_still_names_the_rule() {
    let mut gateway = Provider::start(200, "queued").await;
    let form = r#"{"to": "{to}", "text": "{text}"}"#;
    let settings = [("url", &*gateway.url), ("body", form), ("to", "+15550100")];
    let way = way(ChannelKind::Sms, &settings).unwrap();
    send(&way, &many(1)).await.unwrap();
    let (_, body) = gateway.next();
    let text = body["text"].as_str().unwrap();
    assert!(text.ends_with("… (rule: errors)") && text.chars().count() <= 300, "{text}");
}

#[tokio::test]
async fn discord_disables_mentions_and_reports_unsaved_messages() {
    let mut discord = Provider::start(200, "{}").await;
    let url = format!("{}/api/webhooks/1/x", discord.url);
    let way = way(ChannelKind::Discord, &[("url", &url)]).unwrap();
    for message in [message(HOSTILE), many(40)] {
        send(&way, &message).await.unwrap();
        let (head, body) = discord.next();
        assert_eq!(head.uri.query(), Some("wait=true"));
        assert_eq!(body["allowed_mentions"], json!({"parse": []}));
        let content = body["content"].as_str().unwrap();
        assert!((1..=2_000).contains(&content.chars().count()));
        // Whatever could be markup stands behind a backslash.
        let mut before = ' ';
        for c in content.chars() {
            assert!(!"*_`<[@#".contains(c) || before == '\\', "{content}");
            before = if before == '\\' { ' ' } else { c };
        }
    }
}

#[tokio::test]
async fn pagerduty_opens_an_incident_for_each_alert_and_resolves_it() {
    let mut service = Provider::start(202, r#"{"status":"success"}"#).await;
    let key = "0123456789abcdef0123456789abcdef";
    let settings = [("routing_key", key), ("url", &*service.url)];
    let way = way(ChannelKind::Pagerduty, &settings).unwrap();
    send(&way, &message(&"long ".repeat(400))).await.unwrap();
    let (_, trigger) = service.next();
    assert_eq!(
        (&trigger["event_action"], &trigger["dedup_key"], &trigger["routing_key"]),
        (&json!("trigger"), &json!("alr_1"), &json!(key))
    );
    let payload = &trigger["payload"];
    assert_eq!((&payload["severity"], &payload["source"]), (&json!("critical"), &json!("eu-west")));
    assert!(payload["summary"].as_str().unwrap().chars().count() <= 1_024);
    let (_, resolve) = service.next();
    let expected = json!({"routing_key": key, "event_action": "resolve", "dedup_key": "alr_2"});
    assert_eq!(resolve, expected);
}

#[tokio::test]
async fn webhook_gets_plain_json_and_its_configured_credentials() {
    let mut program = Provider::start(204, "").await;
    let settings = [("url", &*program.url), ("authorization", "Bearer secret")];
    let way = way(ChannelKind::Webhook, &settings).unwrap();
    assert!(!format!("{way:?}").contains("secret"));
    assert_eq!(send(&way, &message("a < b")).await.unwrap(), "204");
    let (head, body) = program.next();
    assert_eq!(head.headers["authorization"], "Bearer secret");
    assert_eq!(body["alerts"][0]["summary"], "a < b");
    assert_eq!(body["alerts"][0]["endedAt"], Value::Null);
    assert_eq!(body["alerts"][1]["endedAt"], "2027-01-01T00:05:00.000Z");
}

#[tokio::test]
async fn sms_gateway_gets_one_request_per_number_in_its_configured_format() {
    let mut gateway = Provider::start(200, "queued").await;
    let with = |body| {
        let headers = "Authorization: Basic abc\nX-Kind: alert";
        [
            ("url", gateway.url.clone()),
            ("headers", headers.into()),
            ("body", body),
            ("to", "+15550100, 15550101".into()),
        ]
    };
    let json = with(r#"{"to": "{to}", "text": "{text}"}"#.to_owned());
    let form = with("To={to}&Body={text}&From=wcdn".to_owned());
    for (settings, kind) in
        [(json, "application/json"), (form, "application/x-www-form-urlencoded")]
    {
        let settings = settings.each_ref().map(|(name, value)| (*name, value.as_str()));
        let way = way(ChannelKind::Sms, &settings).unwrap();
        let mut one = message(HOSTILE);
        one.items.truncate(1);
        send(&way, &one).await.unwrap();
        for to in ["+15550100", "15550101"] {
            let (head, body) = gateway.asked.try_recv().unwrap();
            assert_eq!(head.headers["content-type"], kind);
            assert_eq!(head.headers["authorization"], "Basic abc");
            assert_eq!(head.headers["x-kind"], "alert");
            let fields: HashMap<String, String> = match kind {
                "application/json" => serde_json::from_slice(&body).unwrap(),
                _ => form_fields(&body),
            };
            let field =
                |name: &str| fields.iter().find(|(it, _)| it.eq_ignore_ascii_case(name)).unwrap().1;
            assert_eq!(field("to"), to);
            let text = fields.values().find(|text| text.starts_with("WCDN: critical: <!channel>"));
            assert!(text.unwrap().contains("# {to}  Bcc: eve@a"), "{fields:?}");
        }
    }
}

fn form_fields(body: &[u8]) -> HashMap<String, String> {
    let text = std::str::from_utf8(body).unwrap();
    let field = |field: &str| {
        let (name, value) = field.split_once('=').unwrap();
        let value = percent_encoding::percent_decode_str(value).decode_utf8().unwrap();
        (name.to_owned(), value.into_owned())
    };
    text.split('&').map(field).collect()
}

#[tokio::test]
async fn provider_rejection_is_quoted() {
    let slack = Provider::start(404, "no_service").await;
    let way = way(ChannelKind::Slack, &[("url", &slack.url)]).unwrap();
    let told = send(&way, &message("a")).await.unwrap_err();
    assert_eq!(told, "the provider returned 404: no_service");
}

#[test]
fn only_429_5xx_and_network_errors_are_retried() {
    let retry = |status, retry_after| {
        let status = StatusCode::from_u16(status).unwrap();
        let (body, took) = (String::new(), Duration::ZERO);
        check_response(&OutboundResponse {
            status,
            body,
            latency: took,
            retry_after,
            location: None,
        })
        .unwrap_err()
        .retry
    };
    let minute = Some(Duration::from_secs(60));
    for status in [301, 400, 401, 403, 404, 410] {
        assert_eq!(retry(status, minute), RetryDecision::Never, "{status}");
    }
    assert_eq!(retry(500, None), RetryDecision::Backoff);
    assert_eq!(retry(429, None), RetryDecision::Throttled(None));
    assert_eq!([retry(429, minute), retry(503, minute)], [RetryDecision::Throttled(minute); 2]);
    let timeout = SendError::Timeout { host: "a".to_owned(), waited: REQUEST_TIMEOUT };
    assert_eq!(DeliveryFailure::from(timeout).retry, RetryDecision::Backoff);
    assert_eq!(DeliveryFailure::from(SendError::InsecureUrl).retry, RetryDecision::Never);
}

#[test]
fn mail_recipients_share_a_transaction_only_if_they_need_the_same_message() {
    let to = "a@example.com, b@example.com, a@example.com, c@example.com";
    let settings = [("smtp", "mail.example.com"), ("from", "w@example.com"), ("to", to)];
    let way = way(ChannelKind::Email, &settings).unwrap();
    let messages = way.recipients().into_iter().zip([many(1), many(2), many(1)]).collect();
    let groups: Vec<_> =
        way.split_into_batches(messages).iter().map(|it| it.recipients.join(" ")).collect();
    assert_eq!(groups, ["a@example.com c@example.com", "b@example.com"]);
}

#[test]
fn missing_or_invalid_settings_are_reported() {
    let fields = |kind, settings: &[(&str, &str)]| {
        let problems = way(kind, settings).unwrap_err().into_iter();
        let field = |problem: Violation| problem.field.replace("channel.settings.", "");
        problems.map(field).collect::<Vec<_>>()
    };
    assert_eq!(fields(ChannelKind::Unspecified, &[]), ["channel.kind"]);
    assert_eq!(fields(ChannelKind::Slack, &[]), ["url"]);
    assert_eq!(fields(ChannelKind::Slack, &[("url", "hooks.slack.com")]), ["url"]);
    assert_eq!(fields(ChannelKind::Pagerduty, &[("routing_key", "abc")]), ["routing_key"]);
    let sms = |body| [("url", "https://a"), ("to", "12345"), ("body", body)];
    assert_eq!(fields(ChannelKind::Sms, &sms("text=hello")), ["body"]);
    assert_eq!(fields(ChannelKind::Sms, &sms("{\"text\": {text}}")), ["body"]);
    let mail = [("smtp", "mail.example.com"), ("from", "a@example.com"), ("to", "b")];
    assert_eq!(fields(ChannelKind::Email, &mail), ["to"]);
    let open = [("tls", "none"), ("user", "a"), ("password", "b"), ("to", "b@example.com")];
    assert_eq!(fields(ChannelKind::Email, &[&mail[..2], &open].concat()), ["tls"]);
}
